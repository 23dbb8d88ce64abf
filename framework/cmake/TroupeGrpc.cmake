# Finds gRPC C++, and sets TROUPE_GRPC if it is installed. The framework does not use it: only the
# interoperability tests and the benchmarks do. Not installed.

find_program(PROTOC_EXECUTABLE protoc)
find_program(GRPC_CPP_PLUGIN_EXECUTABLE grpc_cpp_plugin)
# gRPC's CMake package fails if the plugin is missing. pkg-config needs a minute for the dependencies on Abseil.
if(PROTOC_EXECUTABLE AND GRPC_CPP_PLUGIN_EXECUTABLE AND Protobuf_FOUND)
  find_package(gRPC CONFIG QUIET)
endif()
if(gRPC_FOUND)
  set(TROUPE_GRPC ON)
else()
  message(STATUS "Skipping the tests and benchmarks that use gRPC C++: it is not installed "
    "(libgrpc++-dev protobuf-compiler-grpc)")
endif()

# troupe_add_grpc(<library> <file.proto>)
#
# Adds a library with the messages and stubs of a .proto file in the current source directory. They are compiled as one
# translation unit, because gRPC's headers take most of the time.
function(troupe_add_grpc name schema)
  set(generated "${CMAKE_CURRENT_BINARY_DIR}/grpc")
  file(MAKE_DIRECTORY "${generated}")
  cmake_path(GET schema STEM stem)
  set(sources "${generated}/${stem}.pb.cc" "${generated}/${stem}.grpc.pb.cc")
  add_custom_command(
    OUTPUT ${sources} "${generated}/${stem}.pb.h" "${generated}/${stem}.grpc.pb.h"
    COMMAND "${PROTOC_EXECUTABLE}" "-I${CMAKE_CURRENT_SOURCE_DIR}" "--cpp_out=${generated}"
      "--grpc_out=${generated}" "--plugin=protoc-gen-grpc=${GRPC_CPP_PLUGIN_EXECUTABLE}" "${schema}"
    DEPENDS "${schema}"
    COMMENT "Compiling ${schema}"
    VERBATIM)
  add_library(${name} STATIC ${sources})
  set_target_properties(${name} PROPERTIES UNITY_BUILD ON)
  target_include_directories(${name} SYSTEM PUBLIC "${generated}")
  target_link_libraries(${name} PUBLIC gRPC::grpc++ protobuf::libprotobuf)
endfunction()
