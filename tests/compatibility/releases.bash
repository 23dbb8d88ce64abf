# Shell helpers that build a release from its commit, in build/releases/VERSION.
#
#   build_release VERSION COMMIT   builds and installs it, without optimization, and the application in library/ with it
#
# It sets $release_source to the tree, and $release_bin to a directory with `troupe` and the application's programs.
# shellcheck shell=bash source=tools/dev/lib/build.bash
. "$(dirname "${BASH_SOURCE[0]}")/../../tools/dev/lib/build.bash"
compatibility=$troupe_root/tests/compatibility

build_release() {
  local directory=$troupe_root/build/releases/$1
  release_source=$directory/source release_bin=$directory/install/bin
  if [ "$(cat "$directory/commit" 2>/dev/null)" != "$2" ]; then
    say "Building Troupe $1"
    rm -rf "$directory"
    mkdir -p "$release_source/build"
    git -C "$troupe_root" archive "$2" | tar -x -C "$release_source"
    unpack_boost
    ln -s "$troupe_unpacked" "$release_source/build/unpacked"
    cmake -S "$release_source" --preset quick -DTROUPE_TESTS=OFF -DTROUPE_EXAMPLES=OFF --no-warn-unused-cli \
      --log-level=WARNING >/dev/null
    troupe_build=$release_source/build/quick build
    cmake --install "$release_source/build/quick" --prefix "$directory/install" >/dev/null
    echo "$2" >"$directory/commit"
  fi
  configure_against "$directory/install" "$compatibility/library" "$directory/library" \
    -DCMAKE_RUNTIME_OUTPUT_DIRECTORY="$release_bin"
  troupe_build=$directory/library build compatibility_library compatibility_unmigrated
}

# configure_against PREFIX SOURCE BUILD [OPTION...]: configures a project that uses the Troupe in PREFIX.
configure_against() {
  ! uses_debian_clang || set -- "$@" -DCMAKE_CXX_COMPILER=clang++-19
  cmake -G Ninja -DCMAKE_PREFIX_PATH="$1" -S "$2" -B "$3" "${@:4}" --log-level=WARNING >/dev/null
}
