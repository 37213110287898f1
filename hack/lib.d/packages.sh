# Finds and installs the packages of hack/packages. Source it after lib.sh.
# shellcheck shell=bash

has_header() { # NAME
  local folder others
  IFS=: read -ra others <<<"${CPATH:-}"
  for folder in /usr/include /usr/include/*-linux-gnu /usr/local/include "${others[@]}"; do
    [[ ! -e $folder/$1 ]] || return 0
  done
  return 1
}

has_file() { # GLOB|GLOB...
  local glob globs
  IFS='|' read -ra globs <<<"$1"
  for glob in "${globs[@]}"; do ! compgen -G "$glob" >/dev/null || return 0; done
  return 1
}

has_release() { # COMMAND VERSION
  local found
  found=$("$1" --version 2>/dev/null | sed -nE '1s/.* ([0-9]+\.[0-9]+\.[0-9]+).*/\1/p') && [[ $found ]] && printf '%s\n' "$2" "$found" | sort -V -C
}

is_there() { # PROBE
  case $1 in
    '<'*) has_header "${1:1:-1}" ;;
    /*) has_file "$1" ;;
    *'>='*) has_release "${1%>=*}" "${1#*>=}" ;;
    *) command -v "$1" >/dev/null ;;
  esac
}

has_apt() { command -v apt-get >/dev/null; }

# missing_lines GROUP...: "package probe why" of those whose probe finds nothing
missing_lines() {
  local group package probe why
  while read -r group package probe why; do
    [[ $group && $group != \#* && " $* " == *" $group "* ]] || continue
    [[ $group != fast && $group != clang ]] || has_apt || continue
    is_there "$probe" || say "$package $probe $why"
  done <"$ROOT/hack/packages"
}
missing_packages() { missing_lines "$@" | while read -r package _; do [[ $package == - ]] || say "$package"; done; } # GROUP...
missing_tools() { missing_lines "$@" | while read -r package probe _; do [[ $package != - ]] || say "${probe%>=*}"; done; } # GROUP...

apt() {
  as_root env DEBIAN_FRONTEND=noninteractive apt-get -q -o Acquire::Retries=3 -o DPkg::Lock::Timeout=600 "$@"
}

# require_installers GROUP...: names what is missing and cannot be installed here, and then ends the script
require_installers() {
  local package probe why lines=()
  while read -r package probe why; do
    if [[ $package == - ]]; then
      command -v micromamba >/dev/null || lines+=("${probe/>=/ } or newer ($why). If there is micromamba, this script installs it")
    else
      has_apt || lines+=("$probe ($why). Debian's package: $package")
    fi
  done < <(missing_lines "$@")
  ((${#lines[@]})) || return 0
  warn 'These are missing. Install them, and run this again:'
  printf '  %s\n' "${lines[@]}" >&2
  exit 1
}

install_tools() { # GROUP...
  local missing
  mapfile -t missing < <(missing_tools "$@")
  ((${#missing[@]})) || return 0
  say "installing from conda-forge: ${missing[*]}"
  run_long 'tools' "$CACHE/logs/toolchain.log" "$ROOT/hack/toolchain" "$TOOLCHAIN" "${missing[@]}"
}

install_packages() { # GROUP...
  local missing log=$CACHE/logs/apt.log updated=$CACHE/logs/apt-update.log
  mapfile -t missing < <(missing_packages "$@")
  ((${#missing[@]})) || return 0
  say "installing packages: ${missing[*]}"
  as_root true # a password is asked for here, not in the background
  if [[ ! $(find "$updated" -mmin -5 2>/dev/null) ]]; then
    run_long 'package lists' "$log" apt update
    mv "$log" "$updated"
  fi
  run_long 'packages' "$log" apt install -y --no-install-recommends "${missing[@]}"
  mapfile -t missing < <(missing_packages "$@")
  ((${#missing[@]} == 0)) || die "installed, but their probes in hack/packages find nothing: ${missing[*]}"
}
