troupe_add_test(balancing
  SOURCES
    policies/dynamic_score_test.cpp
    policies/by_load_test.cpp
    policies/by_latency_test.cpp
    policies/by_success_rate_test.cpp
    policies/round_robin_test.cpp
    policies/weighted_test.cpp
    policies/weighted_by_metrics_test.cpp
    policies/least_request_test.cpp
    policies/consistent_hash_test.cpp
    allocation_test.cpp
    aperture_test.cpp
    redirect_threshold_test.cpp
    outlier_detector_test.cpp
    stats/service_stats_test.cpp
    explain_test.cpp
    stats/latency_histogram_test.cpp
    stats/method_stats_test.cpp
    stats/outcome_counts_test.cpp
    policy_kind_test.cpp
    policy_test.cpp
    replica_table_test.cpp
    probing_test.cpp
    replica_set_test.cpp
    locality_test.cpp
    lowest_score_test.cpp
    score_cache_test.cpp
    score_example_test.cpp
  LINKS troupe_balancing
  SUITES slow)
target_compile_definitions(troupe_test_balancing
  PRIVATE TROUPE_GUIDE="${PROJECT_SOURCE_DIR}/framework/docs/guides/load-balancing.md")
# allocation_test.cpp replaces the global operator new, so it is compiled separately.
set_source_files_properties(allocation_test.cpp PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
