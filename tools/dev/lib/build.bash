# Shell helpers for tools/demo, tools/test and the other scripts. Progress messages go to stderr, so that stdout is left
# to the program that runs afterwards.
#
#   install_packages        installs the missing packages in $packages, if this system uses apt; never removes any
#   unpack_package NAME     unpacks a package into build/unpacked/NAME, and leaves the system unchanged
#   use_conda_program NAME  installs a program that Debian lacks into build/NAME, if micromamba is installed
#   use_preset NAME         selects a CMake preset other than `release`, and its directory build/NAME
#   use_only_core           limits $packages to what the core needs
#   configure [option]...   configures the build; with TROUPE_WERROR=ON in the environment, warnings become errors
#   build [target]...       builds with all cores
#   first_and_last_core     prints two of the usable cores, for benchmarks that keep client and server apart
#
# Set TROUPE_PACKAGES=skip to install nothing.

troupe_root=$(CDPATH= cd "$(dirname "${BASH_SOURCE[0]}")/../../.." && pwd)
troupe_unpacked=$troupe_root/build/unpacked

use_preset() { troupe_preset=$1 troupe_build=$troupe_root/build/$1; }
use_preset release

# The targets that build everything except the tests.
product_targets=(framework/all tools/all examples/all)

# Debian package names.
core_packages=(
  cmake ninja-build g++ mold pkg-config ccache python3 git iproute2
  libcaf-dev capnproto libcapnp-dev libspdlog-dev doctest-dev
  libcli11-dev libtomlplusplus-dev nlohmann-json3-dev libxxhash-dev libssl-dev openssl
)
is_debian_12() { grep -qs '^12' /etc/debian_version; }
# CMake prefers Clang unless CXX names a compiler; see ChooseCompiler.cmake. Debian 12 and 13 both have Clang 19.
uses_debian_clang() { [ -z "${CXX:-}" ] && grep -qs '^1[23]' /etc/debian_version; }
if uses_debian_clang; then core_packages+=(clang-19); fi
packages=(
  "${core_packages[@]}" robin-map-dev libsqlite3-dev libpq-dev
  prometheus-cpp-dev libnghttp2-dev zlib1g-dev libjs-chart.js libprotobuf-dev libprotoc-dev
)

needs_components=true
use_only_core() { packages=("${core_packages[@]}") needs_components=false; }

say() { printf 'troupe: %s\n' "$*" >&2; }

fail_to_install() {
  say "$1"
  say "Install the missing software another way, then run this again with TROUPE_PACKAGES=skip in the environment."
  exit 1
}

uses_apt() { command -v apt-get >/dev/null && command -v dpkg-query >/dev/null; }
may_use_apt() { [ "${TROUPE_PACKAGES:-}" != skip ] && uses_apt; }

# Prints those of the given packages that are not installed. Needs no network access.
missing_packages() {
  local installed name native
  native=$(dpkg --print-architecture)
  installed=" $(dpkg-query -W -f '${Package}:${Architecture}=${db:Status-Status} ' "$@" 2>/dev/null || true) "
  for name; do
    [[ $installed == *" $name:"@(all|"$native")"=installed "* ]] || echo "$name"
  done
}

# Without this option, apt treats an unknown name such as g++ as a regular expression, and selects all that match.
exact_names=(-o APT::Cmd::Pattern-Only=true)

is_available() { [[ $(LC_ALL=C apt-cache "${exact_names[@]}" policy "$1" 2>/dev/null) == *"Candidate: "[^\(]* ]]; }

apt_as_root() {
  local as_root=() status=0
  if [ "$(id -u)" -ne 0 ]; then
    { command -v sudo >/dev/null && sudo true; } || fail_to_install "This command needs root or sudo: apt-get $*"
    as_root=(sudo)
  fi
  "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get "${exact_names[@]}" -o DPkg::Lock::Timeout=120 "$@" >&2 ||
    status=$?
  [ "$status" -lt 128 ] || exit "$status"  # After Ctrl+C, do not try again.
  return "$status"
}

# With --no-remove, apt fails instead of removing an installed package that conflicts with a new one.
apt_install() { apt_as_root install -y --no-remove --no-install-recommends "$@"; }

# One broken source must not stop the installation, so a failure here counts only in `require_package_lists`.
update_package_lists() {
  say "Updating the package lists, and trying again"
  has_package_lists=true
  apt_as_root update --error-on=any || has_package_lists=false
}

require_package_lists() {
  "$has_package_lists" ||
    fail_to_install "Could not download the package lists to find $1. Check the network and apt's sources."
}

install_packages() {
  [ "${TROUPE_PACKAGES:-}" != skip ] || return 0
  if ! uses_apt; then
    say "This system does not use apt, so nothing is installed. Required Debian packages: ${packages[*]} libboost-dev"
    say "Continuing; CMake reports any library that it cannot find."
    return 0
  fi
  local name missing available=() unavailable=()
  mapfile -t missing < <(missing_packages "${packages[@]}")
  [ ${#missing[@]} -gt 0 ] || return 0

  say "Installing ${missing[*]}"
  ! apt_install "${missing[@]}" || return 0
  update_package_lists
  for name in "${missing[@]}"; do
    if is_available "$name"; then available+=("$name"); else unavailable+=("$name"); fi
  done
  if [ ${#unavailable[@]} -gt 0 ]; then
    require_package_lists "${unavailable[*]}"
    say "Skipping packages that this system's apt sources lack (Debian 12 and 13 have them): ${unavailable[*]}"
  fi
  [ ${#available[@]} -gt 0 ] || return 0
  apt_install "${available[@]}" ||
    fail_to_install "apt-get could not install ${available[*]}, and removed nothing; its messages are above."
}

# Use this for a package that would conflict with others, or start a server, if it were installed. Its dependencies are
# not installed, and its programs are put on the PATH. Does nothing if the package is already installed.
unpack_package() {
  local directory=$troupe_unpacked/$1
  PATH=$PATH:$directory/usr/bin:$directory/usr/sbin
  may_use_apt && [ ! -d "$directory" ] && [ -n "$(missing_packages "$1")" ] || return 0
  say "Unpacking $1 into $directory"
  # The directory gets its name only when it is complete, so an interrupted run does no harm.
  (
    scratch=$(mkdir -p "$troupe_unpacked" && mktemp -d "$directory.XXXXXX") && cd "$scratch" || exit
    trap 'rm -rf "$scratch"' EXIT
    [ "$(id -u)" -ne 0 ] || chown _apt .  # apt downloads as this user.
    { apt-get download "$1" || { update_package_lists && apt-get download "$1"; }; } >&2 &&
      dpkg-deb --extract ./*.deb files && mv -T files "$directory"
  ) || [ -d "$directory" ] || fail_to_install "Could not download and unpack $1; the messages are above."
}

# Puts the program on the PATH. Does nothing if it cannot be installed, so the caller must check for it. If the
# package has another name than the program, pass it as the second argument.
use_conda_program() {
  local prefix=$troupe_root/build/$1
  command -v micromamba >/dev/null || return 0
  [ -x "$prefix/bin/$1" ] || micromamba create -y -p "$prefix" -c conda-forge "${2:-$1}" >&2 || return 0
  PATH=$PATH:$prefix/bin
}

# The gateway needs the headers of Boost 1.81 or later, because the HTTP parser of older versions has known holes.
# Debian's versions of Boost conflict with each other, so none is installed. CMakeLists.txt finds the unpacked headers.
unpack_boost() {
  may_use_apt && ! compgen -G "$troupe_unpacked/libboost*-dev" >/dev/null || return 0
  local installed name
  # The compiler searches /usr/local first.
  installed=$(cat /usr/{local/,}include/boost/version.hpp 2>/dev/null |
    awk '/^#define BOOST_VERSION / && !n++ { print $3 }') || true
  [ "${installed:-0}" -lt 108100 ] || return 0
  [ -n "$(oldest_suitable_boost)" ] || update_package_lists
  name=$(oldest_suitable_boost)
  [ -n "$name" ] || require_package_lists Boost
  [ -n "$name" ] || fail_to_install "This system's apt sources lack Boost 1.81 or later (Debian 12 and 13 have it)."
  unpack_package "$name"
}

oldest_suitable_boost() { apt-cache pkgnames libboost1. | sort -V | awk -F '[.-]' '/^[^-]*-dev$/ && $2 >= 81 && !n++'; }

first_and_last_core() { python3 -c 'import os; cores = os.sched_getaffinity(0); print(min(cores), max(cores))'; }

configure() {
  if ! mkdir -p "$troupe_root/build" 2>/dev/null || [ ! -w "$troupe_root/build" ]; then
    say "Cannot write to $troupe_root/build. If root created it, run: sudo chown -R $(id -un) '$troupe_root'"
    exit 1
  fi
  command -v cmake >/dev/null || { say "cmake was not found. Install CMake 3.25 or later, and Ninja."; exit 1; }
  ! "$needs_components" || unpack_boost
  # Packages, and the tests and benchmarks of their build, export only the public symbols. The preset leaves this off,
  # because every library then waits for all components.
  [ "$troupe_preset" != release ] || set -- -DTROUPE_HIDE_SYMBOLS=ON "$@"
  say "Configuring $troupe_build"
  cmake -S "$troupe_root" --preset "$troupe_preset" ${TROUPE_WERROR:+"-DTROUPE_WERROR=$TROUPE_WERROR"} \
    --log-level=WARNING "$@" >/dev/null
}

build() {
  say "Building with $(nproc) cores"
  NINJA_STATUS=${NINJA_STATUS:-'[%f/%t, %e s] '} cmake --build "$troupe_build" --parallel "$(nproc)" ${1:+--target "$@"} >&2
}
