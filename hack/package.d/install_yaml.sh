#!/usr/bin/env bash
# Prints install.yaml: the namespace, the CRDs and the operator, for kubectl apply. It has no Secret, since everybody would
# share it, and no hosting profile, since kubectl cannot create a CRD and its objects in one run.
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"

"$ROOT/hack/bootstrap" --quiet control-plane >&2 # for helm
cat <<'END'
# Rempart without Helm. Replace registry.example with the registry that has your image, then:
#   kubectl apply --server-side -f install.yaml
# kubectl delete -f deletes the CRDs too, and with them every TenantWorkload. That is denied while a region exists.
apiVersion: v1
kind: Namespace
metadata:
  name: rempart-system
END
# Without a fixed user the pods run on OpenShift too; elsewhere they run as the image's user.
"$(tools_dir)/bin/helm" template rempart "$ROOT/charts/rempart" --namespace rempart-system --include-crds --no-hooks \
  --set profiles.install=false,openshift=true |
  sed -E '/^ +(app\.kubernetes\.io\/managed-by: Helm$|helm\.sh\/chart: )/d'
