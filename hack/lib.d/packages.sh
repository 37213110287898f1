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

is_there() { # PROBE
  case $1 in
    '<'*) has_header "${1:1:-1}" ;;
    /*) has_file "$1" ;;
    python:*) /usr/bin/python3 -c 'import importlib.util as u, sys; sys.exit(not u.find_spec(sys.argv[1]))' "${1#*:}" 2>/dev/null ;;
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
missing_packages() { missing_lines "$@" | while read -r package _; do say "$package"; done; } # GROUP...

apt() {
  as_root env DEBIAN_FRONTEND=noninteractive apt-get -q -o Acquire::Retries=3 -o DPkg::Lock::Timeout=600 "$@"
}

# require_apt GROUP...: without it, names what is missing and ends the script
require_apt() {
  local package probe why
  ! has_apt && [[ $(missing_lines "$@") ]] || return 0
  warn "These are missing. Install them with your system's package manager, and run this again:"
  missing_lines "$@" | while read -r package probe why; do warn "  ${probe#python:} ($why). Debian's package: $package"; done
  exit 1
}

install_packages() { # GROUP...
  local missing log=$CACHE/logs/apt.log updated=$CACHE/logs/apt-update.log
  require_apt "$@"
  mapfile -t missing < <(missing_packages "$@")
  ((${#missing[@]})) || return 0
  say "installing packages: ${missing[*]}"
  as_root true # a password is asked for here, not in the background
  if [[ ! $(find "$updated" -mmin -5 2>/dev/null) ]]; then
    run_long 'package lists' "$log" apt update
    mv "$log" "$updated"
  fi
  # Headers as new as the image has them: else what is compiled here is compiled once more for it (the suite dockerfile).
  [[ " $* " != *' cpp '* ]] || missing+=(libssl-dev linux-libc-dev)
  run_long 'packages' "$log" apt install -y --no-install-recommends "${missing[@]}"
  mapfile -t missing < <(missing_packages "$@")
  ((${#missing[@]} == 0)) || die "installed, but their probes in hack/packages find nothing: ${missing[*]}"
}
