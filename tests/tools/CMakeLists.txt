add_subdirectory(codegen)
add_subdirectory(troupe)
