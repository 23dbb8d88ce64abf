troupe_add_test(server
  SOURCES
    arrival_times_test.cpp
    client_session_test.cpp
    connection_registry_test.cpp
    hosted_service_test.cpp
    incoming_request_test.cpp
    ingress_test.cpp
    outbox_test.cpp
    partial_messages_test.cpp
    peer_budget_test.cpp
    request_dispatcher_test.cpp
    request_list_test.cpp
    pending_handshakes_test.cpp
    supervisor_test.cpp
  LINKS troupe_server CAF::core spdlog::spdlog
  SECONDS 120)
