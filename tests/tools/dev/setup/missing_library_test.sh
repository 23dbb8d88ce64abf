#!/usr/bin/env bash
# Checks that a project which embeds Troupe is told which library it lacks, and for which component. Also checks
# that Troupe itself needs only the libraries of the core, which are all that tools/demo installs.
set -euo pipefail
project=$(mktemp -d)
trap 'rm -rf "$project"' EXIT
cd "$project"
mkdir app
touch app/main.cpp
cat >CMakeLists.txt <<END
cmake_minimum_required(VERSION 3.25)
project(user CXX)
if(own_boost)
  add_library(Boost::headers INTERFACE IMPORTED)
  set(Boost_VERSION \${own_boost})
endif()
include(FetchContent)
FetchContent_Declare(troupe SOURCE_DIR "$TROUPE_SOURCE_DIR")
FetchContent_MakeAvailable(troupe)
add_subdirectory(app)
END
printf '%s\n' 'add_executable(app main.cpp)' 'target_link_libraries(app PRIVATE troupe::${component})' >app/CMakeLists.txt

fail() { cat errors; echo "FAILED: $*"; exit 1; }
configure() { cmake -G Ninja -B build "$@" >/dev/null 2>errors; }
expect_error() { tr -s ' \n' ' ' <errors | grep -qE "$1" || fail "no error matches: $1"; }

configure -Dcomponent=testing -DCMAKE_DISABLE_FIND_PACKAGE_Boost=ON || fail "a component that is not linked was required"
! configure -Dcomponent=dashboard || fail "a missing component was accepted"
expect_error 'app links troupe::dashboard.* needs Boost 1.81 or later \(on Debian: libboost1.81-dev'
! configure -DCMAKE_DISABLE_FIND_PACKAGE_Boost=OFF -Down_boost=1.74.0 || fail "the project's old Boost was accepted"
expect_error 'Boost 1.81 or later instead of 1.74.0'
! configure -DCMAKE_DISABLE_FIND_PACKAGE_{spdlog,xxHash}=ON || fail "a missing library of the core was accepted"
expect_error 'core needs .* xxHash \(on Debian: libxxhash-dev\) spdlog 1.10 or later \(on Debian: libspdlog-dev\)'

unset TROUPE_ALLOW_MISCOMPILED_CO_AWAIT  # Troupe itself must build with GCC.
cmake -G Ninja -S "$TROUPE_SOURCE_DIR" -B core_only >/dev/null 2>errors \
  -DCMAKE_DISABLE_FIND_PACKAGE_{Boost,libbacktrace,nghttp2,PostgreSQL,prometheus-cpp,Protobuf,pybind11}=ON \
  -DCMAKE_DISABLE_FIND_PACKAGE_{SQLite3,tsl-robin-map,ZLIB}=ON || fail "an optional library is required"
