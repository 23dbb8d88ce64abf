# Issues certificates. Used by `troupe certs`, local clusters and the tests. Not installed.
add_library(certificate_authority STATIC certificate_authority.cpp)
# Included as "certificate_authority/certificate_authority.hpp".
target_include_directories(certificate_authority PUBLIC "${PROJECT_SOURCE_DIR}/tools/troupe")
target_link_libraries(certificate_authority PUBLIC troupe_net_security PRIVATE OpenSSL::Crypto)
troupe_set_warnings(certificate_authority)
troupe_optimize_lightly(certificate_authority)
