troupe_add_test(rpc
  SOURCES
    call_chain_test.cpp
    criticality_test.cpp
    annotation_table_test.cpp
    load_metrics_test.cpp
    log_context_test.cpp
    method_traits_test.cpp
    trace_context_test.cpp
  LINKS troupe_base_rpc)
