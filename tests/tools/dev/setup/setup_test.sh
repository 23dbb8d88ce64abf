#!/usr/bin/env bash
# Runs the package helpers of tools/dev/lib/build.bash with the real apt, against a repository and a package database in
# a temporary directory. In that database, `old` is installed, and `rival` conflicts with it. dpkg only logs its
# arguments.
set -euo pipefail
unset TROUPE_PACKAGES
. "$(dirname "${BASH_SOURCE[0]}")/../../../../tools/dev/lib/build.bash"
uses_apt || { echo "skipped: this system does not use apt"; exit 77; }

sandbox=$(mktemp -d)
trap 'rm -rf "$sandbox"' EXIT
cd "$sandbox"
umask 022
chmod 755 .
mkdir -p bin repository etc/apt/{apt.conf.d,preferences.d} var/{lib/dpkg,lib/apt/lists,cache/apt/archives,log/apt}

describe_package() { printf '%s\n' "Package: $1" 'Version: 1' 'Architecture: all' 'Maintainer: x' 'Description: x' "${@:2}"; }

# publish NAME [FIELD...]: adds a package with the program NAME to the repository.
publish() {
  local archive=repository/$1.deb
  mkdir -p "$1/DEBIAN"
  install -D /bin/true "$1/usr/bin/$1"
  describe_package "$@" >"$1/DEBIAN/control"
  dpkg-deb --root-owner-group --build "$1" "$archive" >/dev/null
  describe_package "$@" "Filename: $1.deb" "Size: $(stat -c %s "$archive")" \
    "SHA256: $(sha256sum "$archive" | cut -d ' ' -f 1)" '' >>repository/Packages
}

publish harmless
publish foreign
publish rival 'Conflicts: old'
describe_package old 'Status: install ok installed' >var/lib/dpkg/status
describe_package foreign 'Status: install ok installed' | sed '1i\\
s/: all/: m68k/' >>var/lib/dpkg/status
echo "deb [trusted=yes] copy:$sandbox/repository ./" >etc/apt/sources.list
echo "Dir \"$sandbox\"; Dir::Bin::dpkg \"$sandbox/bin/logging-dpkg\";" >apt.conf
printf '#!/bin/sh\necho "$@" >>%s/dpkg.log\n' "$sandbox" >bin/logging-dpkg
printf '#!/bin/sh\nexec "$@"\n' >bin/sudo
chmod +x bin/*
export APT_CONFIG=$sandbox/apt.conf DPKG_ADMINDIR=$sandbox/var/lib/dpkg PATH=$sandbox/bin:$PATH
troupe_unpacked=$sandbox/unpacked

fail() { echo "FAILED: $*"; exit 1; }
system_is_unchanged() { ! grep -qsE -e '--(remove|purge|unpack)' dpkg.log; }

ln -s "$troupe_root/tools/test" linked_script
./linked_script --help >/dev/null || fail "a script did not run through a symbolic link"

install -D "$troupe_root/CMakeLists.txt" 'troupe[1]/CMakeLists.txt'
! output=$(cmake -S 'troupe[1]' -B build 2>&1) && [[ $output == *brackets* ]] ||
  fail "a bracket in the source path was not reported"

(TROUPE_PACKAGES=skip && packages=(harmless) && install_packages && unpack_package rival)
system_is_unchanged && [ ! -e unpacked ] || fail "TROUPE_PACKAGES=skip was ignored"

unpack_package rival
rival && system_is_unchanged || fail "a conflicting package was not unpacked, although apt could update its lists"

! (unpack_package unknown) && [ "$(ls unpacked)" = rival ] || fail "a failed download was accepted, or left files behind"

! (packages=(rival) && install_packages) && system_is_unchanged || fail "a conflict did not stop the installation"

(packages=(h++) && install_packages)
system_is_unchanged || fail "an unknown name was used as a regular expression"

[ "$(missing_packages old foreign)" = foreign ] || fail "a package of another architecture counted as installed"

echo "deb [trusted=yes] copy:$sandbox/unreachable ./" >>etc/apt/sources.list
! output=$(packages=(unknown) && install_packages 2>&1) && [[ $output == *"Check the network"* ]] ||
  fail "a failed download of the package lists was not reported"

printf '#!/bin/sh\necho >>%s/attempts; exit 130\n' "$sandbox" >bin/apt-get && chmod +x bin/apt-get
! (packages=(harmless) && install_packages) && [ "$(wc -l <attempts)" = 1 ] ||
  fail "Ctrl+C did not stop the installation"
rm bin/apt-get

packages=(old harmless)
install_packages
grep -q -e '--unpack.*harmless' dpkg.log || fail "a missing package was not installed"
