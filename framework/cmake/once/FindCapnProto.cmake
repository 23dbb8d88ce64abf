# Makes find_package(CapnProto) safe to call more than once. Debian's Cap'n Proto package redefines its targets on each
# call and fails on the second, which would break a project that finds both Cap'n Proto and Troupe.
if(NOT TARGET CapnProto::capnp)
  set(capnproto_find_args CONFIG)
  if(CapnProto_FIND_REQUIRED)
    list(APPEND capnproto_find_args REQUIRED)
  endif()
  if(CapnProto_FIND_QUIETLY)
    list(APPEND capnproto_find_args QUIET)
  endif()
  # The package checks for libatomic with the C compiler, which fails in a project that enables only C++.
  if(NOT CMAKE_C_COMPILER_LOADED)
    set(FOUND_LIBATOMIC TRUE)
  endif()
  find_package(CapnProto ${CapnProto_FIND_VERSION} ${capnproto_find_args})
  unset(capnproto_find_args)
else()
  set(CapnProto_FOUND TRUE)
endif()
