# Shell helpers for tools/demo, tools/test and the other scripts. Progress messages go to stderr, so that stdout is left
# to the program that runs afterwards.
#
#   install_packages        installs the missing packages in $packages, if this system uses apt
#   configure [option]...   configures build/release; with TROUPE_WERROR=ON in the environment, warnings become errors
#   build [target]...       builds with all cores
#   first_and_last_core     prints two of the usable cores, for benchmarks that keep client and server apart
#
# Set TROUPE_PACKAGES=skip to install nothing.

troupe_root=$(cd "$(dirname "${BASH_SOURCE[0]}")/../.." && pwd)
troupe_build=$troupe_root/build/release

# Debian package names.
packages=(
  cmake ninja-build g++ pkg-config ccache python3 git iproute2
  libcaf-dev capnproto libcapnp-dev libspdlog-dev doctest-dev
  libcli11-dev libtomlplusplus-dev nlohmann-json3-dev robin-map-dev libxxhash-dev libssl-dev openssl
  prometheus-cpp-dev libcjose-dev libsqlite3-dev libpq-dev libnghttp2-dev libprotobuf-dev zlib1g-dev libjs-chart.js
)
# The default Boost of Debian 12 is 1.74, whose HTTP parser lacks later fixes.
if grep -qs '^12' /etc/debian_version; then packages+=(libboost1.81-dev); else packages+=(libboost-dev); fi

say() { printf 'troupe: %s\n' "$*" >&2; }

fail_to_install() {
  say "$1"
  say "Install the missing software another way, then run this again with TROUPE_PACKAGES=skip in the environment."
  exit 1
}

# Prints the packages in $packages that are not installed. Needs no network access.
missing_packages() {
  local installed name
  installed=" $(dpkg-query -W -f '${Package}=${db:Status-Status} ' "${packages[@]}" 2>/dev/null || true) "
  for name in "${packages[@]}"; do
    [[ $installed == *" $name=installed "* ]] || echo "$name"
  done
}

is_available() { [[ $(LC_ALL=C apt-cache policy "$1" 2>/dev/null) == *"Candidate: "[^\(]* ]]; }

apt() { "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=120 "$@" >&2; }

install_packages() {
  [ "${TROUPE_PACKAGES:-}" != skip ] || return 0
  if ! command -v apt-get >/dev/null || ! command -v dpkg-query >/dev/null; then
    say "This system does not use apt, so nothing is installed. Required Debian packages: ${packages[*]}"
    say "Continuing; CMake reports any library that it cannot find."
    return 0
  fi
  local name missing available=() unavailable=() as_root=()
  mapfile -t missing < <(missing_packages)
  [ ${#missing[@]} -gt 0 ] || return 0

  if [ "$(id -u)" -ne 0 ]; then
    command -v sudo >/dev/null || fail_to_install "Installing these packages needs root or sudo: ${missing[*]}"
    as_root=(sudo)
  fi
  say "Installing ${missing[*]}"
  ! apt install -y --no-install-recommends "${missing[@]}" || return 0
  say "Updating the package lists, and trying again"
  apt update || say "apt-get could not update all package lists; its messages are above."
  for name in "${missing[@]}"; do
    if is_available "$name"; then available+=("$name"); else unavailable+=("$name"); fi
  done
  [ ${#unavailable[@]} -eq 0 ] ||
    say "Skipping packages that this system's apt sources lack (Debian 12 and 13 have them): ${unavailable[*]}"
  [ ${#available[@]} -gt 0 ] || return 0
  apt install -y --no-install-recommends "${available[@]}" ||
    fail_to_install "apt-get could not install ${available[*]}; its messages are above."
}

first_and_last_core() { python3 -c 'import os; cores = os.sched_getaffinity(0); print(min(cores), max(cores))'; }

configure() {
  command -v cmake >/dev/null || { say "cmake was not found. Install CMake 3.25 or later, and Ninja."; exit 1; }
  say "Configuring $troupe_build"
  (cd "$troupe_root" && cmake --preset release ${TROUPE_WERROR:+"-DTROUPE_WERROR=$TROUPE_WERROR"} --log-level=WARNING "$@") >&2
}

build() {
  say "Building with $(nproc) cores"
  NINJA_STATUS=${NINJA_STATUS:-'[%f/%t, %e s] '} cmake --build "$troupe_build" --parallel "$(nproc)" ${1:+--target "$@"} >&2
}
