# The CMake toolchain file for cross-compiling to arm64 on Debian, with the libraries of Debian's arm64 packages
# (multiarch). Use it both for Troupe and for your own project. Needs the packages g++-aarch64-linux-gnu, pkgconf:arm64
# and qemu-user.
set(CMAKE_SYSTEM_NAME Linux)
set(CMAKE_SYSTEM_PROCESSOR aarch64)
set(CMAKE_C_COMPILER aarch64-linux-gnu-gcc)
set(CMAKE_CXX_COMPILER aarch64-linux-gnu-g++)
set(PKG_CONFIG_EXECUTABLE aarch64-linux-gnu-pkg-config CACHE FILEPATH "pkg-config for the target system")
# Runs Troupe's code generators during the build, and the tests.
set(CMAKE_CROSSCOMPILING_EMULATOR qemu-aarch64)
