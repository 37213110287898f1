#!/usr/bin/env bash
# Runs a signing command of cosign offline: it contacts no transparency log, timestamp authority or TUF repository.
#
# Usage: sign.sh KEY sign|attest|sign-blob ARGUMENT...
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
PATH=$(image_tools_dir)/bin:$PATH

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cosign signing-config create --out "$work/signing.json"
cosign trusted-root create --out "$work/root.json"
cosign "$2" --yes --key "$1" --signing-config "$work/signing.json" --trusted-root "$work/root.json" "${@:3}"
