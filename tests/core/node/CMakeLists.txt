troupe_add_test(node
  SOURCES
    certificate_test.cpp
    cluster_test.cpp
    exception_text_test.cpp
    greedy_test.cpp
    hostile_test.cpp
    joining_test.cpp
    node_test.cpp
    policy_authority_test.cpp
    process_test.cpp
    protocol_test.cpp
    replica_table_test.cpp
    run_test.cpp
    encryption_test.cpp
    trust_test.cpp
  LINKS troupe_test_schemas troupe_static_troupe OpenSSL::Crypto $<TARGET_NAME_IF_EXISTS:libbacktrace::libbacktrace>
  SECONDS 240 LOOPS
  SUITES slow namespaces)

# Runs the tests with misbehaving peers again over TLS, with a cluster key that the nodes and the peers share. The
# excluded cases send unencrypted gossip, which a node with a key rejects.
add_test(NAME node_private COMMAND troupe_test_node "--source-file=*hostile_test*,*greedy_test*"
  "--test-case-exclude=UDP*,*or a second sync closes*,*unresponsive after the handshake*")
troupe_configure_test(node_private SECONDS 120
  ENVIRONMENT "TROUPE_CLUSTER_KEY=AAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8=")
