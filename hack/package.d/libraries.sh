#!/usr/bin/env bash
# Prepares the libraries that a release needs beyond hack/packages. It installs nothing on this machine. hack/bootstrap calls it.
#
# Usage: libraries.sh sysroot        unpacks Debian's libraries for arm64
#        libraries.sh static ARCH    compiles static libraries for the standalone plugin, from Debian's source packages
set -euo pipefail
source "$(dirname "${BASH_SOURCE[0]}")/../lib.sh"
umask 022

mkdir -p "$(libraries_dir)"
work=$(mktemp -d "$(libraries_dir)/work.XXXXXX")
trap 'rm -rf "$work"' EXIT
cd "$work"

# own_apt TYPE ARCH: sets up an apt with its own lists and no installed package. It keeps the machine's proxy settings.
own_apt() {
  local key='[signed-by=/usr/share/keyrings/debian-archive-keyring.gpg]'
  mkdir -p lists/partial archives/partial
  touch status
  cat >sources.list <<EOF
$1 $key http://deb.debian.org/debian bookworm main
$1 $key http://deb.debian.org/debian-security bookworm-security main
EOF
  apt=(apt-get -q -o Acquire::Retries=3 -o "APT::Architecture=$2" -o "APT::Architectures=$2" -o "APT::Sandbox::User=$(id -un)"
    -o "Dir::Etc::SourceList=$work/sources.list" -o Dir::Etc::SourceParts=- -o "Dir::State=$work" -o "Dir::State::status=$work/status"
    -o "Dir::Cache=$work")
  "${apt[@]}" update --error-on=any
}

# unpack DEB: adds its files to root/, with the records that dpkg-query and dpkg-shlibdeps read. No maintainer script runs.
unpack() {
  local name file
  rm -rf control
  dpkg-deb --control "$1" control
  name=$(sed -n 's/^Package: //p' control/control)
  if grep -qx 'Multi-Arch: same' control/control; then name+=:arm64; fi
  dpkg-deb --fsys-tarfile "$1" | tar -C root -xv --keep-directory-symlink --no-same-owner |
    sed -E 's#^\./$#/.#; s#^\./#/#; s#/$##' >"root/var/lib/dpkg/info/$name.list"
  { sed '1a Status: install ok installed' control/control && echo; } >>root/var/lib/dpkg/status
  for file in shlibs symbols; do [[ ! -e control/$file ]] || cat "control/$file" >>"root/DEBIAN/$file"; done
}

sysroot() {
  local packages deb link
  mapfile -t packages < <(library_packages)
  own_apt deb arm64
  "${apt[@]}" install -y --download-only --no-install-recommends "${packages[@]}"
  mkdir -p root/{DEBIAN,usr/{bin,sbin,lib},var/lib/dpkg/{info,updates}}
  ln -s usr/bin usr/sbin usr/lib root
  echo 1 >root/var/lib/dpkg/info/format # file names have the architecture
  for deb in archives/*.deb; do unpack "$deb"; done
  # An absolute link would lead to this machine's file.
  find root/usr/lib -type l -lname '/*' | while read -r link; do ln -sfnr "root$(readlink "$link")" "$link"; done
  # qemu-user prefers a path of the sysroot to the same path of the machine.
  find root -mindepth 1 -maxdepth 1 -type d -empty -delete
  mv root "$(sysroot_dir)"
}

# compile SOURCE_PACKAGE TARGET CMAKE_ARGUMENT...: adds the library, its copyright file and its version to static/
compile() {
  local folder
  folder=$(find "$work" -maxdepth 1 -type d -name "$1-*")
  CFLAGS="$flags" CXXFLAGS="$flags" cmake -S "$folder" -B "build-$1" -G Ninja -DCMAKE_BUILD_TYPE=None -DBUILD_SHARED_LIBS=OFF \
    -DBUILD_TESTING=OFF "${toolchain[@]}" "${@:3}"
  ninja -C "build-$1" -j "$(build_jobs)" "$2"
  find "build-$1" -name '*.a' -exec install -D -m 644 -t static/lib {} +
  install -D -m 644 "$folder/debian/copyright" "static/doc/$1/copyright"
  say "$1 $(dpkg-parsechangelog -l "$folder/debian/changelog" -S Version)" >>static/sources
}

static() {
  local toolchain=() flags="-O2 -DNDEBUG -D_FORTIFY_SOURCE=2 -fPIE -fstack-protector-strong -fstack-clash-protection -ffile-prefix-map=$work=."
  if [[ $1 != "$(dpkg --print-architecture)" ]]; then
    toolchain=(--toolchain "$ROOT/cmake/$1.cmake")
    REMPART_SYSROOT=$(sysroot_dir)
    export REMPART_SYSROOT
  fi
  own_apt deb-src "$1"
  "${apt[@]}" source --only-source fmtlib spdlog simdjson prometheus-cpp curl
  # Debian has only shared libraries of these four.
  compile fmtlib fmt -DFMT_TEST=OFF -DFMT_DOC=OFF
  compile spdlog spdlog -DSPDLOG_FMT_EXTERNAL=ON -DSPDLOG_BUILD_EXAMPLE=OFF
  compile simdjson simdjson
  compile prometheus-cpp core -DENABLE_PULL=OFF -DENABLE_PUSH=OFF -DENABLE_TESTING=OFF -DUSE_THIRDPARTY_LIBRARIES=OFF
  # Debian's libcurl.a needs Kerberos, which has no static library. This one speaks only HTTP, and trusts OpenSSL's CAs.
  compile curl libcurl -DHTTP_ONLY=ON -DBUILD_CURL_EXE=OFF -DCURL_USE_OPENSSL=ON -DCURL_USE_LIBSSH2=OFF -DCURL_USE_LIBPSL=OFF \
    -DUSE_LIBIDN2=OFF -DCURL_ZLIB=OFF -DCURL_DISABLE_NETRC=ON -DCURL_CA_BUNDLE=none -DCURL_CA_PATH=none -DCURL_CA_FALLBACK=ON
  mv static "$(static_dir "$1")"
}

case ${1:-} in
  sysroot | static) "$@" ;;
  *) usage && exit 2 ;;
esac
