# The CMake toolchain file for cross-compiling to arm64 on Debian, with the libraries of Debian's arm64 packages
# (multiarch). Use it both for Troupe and for your own project. Needs the packages clang-19, pkgconf:arm64 and
# qemu-user, and g++-aarch64-linux-gnu for the C++ library and the linker.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_C_COMPILER aarch64-linux-gnu-gcc)
set(CMAKE_CXX_COMPILER clang++-19)
set(CMAKE_CXX_COMPILER_TARGET aarch64-linux-gnu)
set(PKG_CONFIG_EXECUTABLE aarch64-linux-gnu-pkg-config CACHE FILEPATH "pkg-config for the target system")
# Runs Troupe's code generators during the build, and the tests.
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64)
