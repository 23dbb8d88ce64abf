rule_files:
  - rules.yml
evaluation_interval: 15s
tests:
  - interval: 15s
    input_series:
      - series: 'troupe_client_calls_total{service="shop.Cart",method="get",code="OK"}'
        values: "0+30x20"
      - series: 'troupe_client_calls_total{service="shop.Cart",method="get",code="UNAVAILABLE"}'
        values: "0+10x20"
      - series: 'troupe_client_calls_total{service="shop.Payment",method="pay",code="NOT_FOUND"}'
        values: "0+10x20"
      - series: 'troupe_members{state="dead"}'
        values: "0x8 1x12"
      - series: 'troupe_event_loop_delay_seconds{instance="cart-1"}'
        values: "0.0001x20"
    promql_expr_test:
      - expr: troupe:client_failures:ratio1m
        eval_time: 4m
        exp_samples:
          - labels: 'troupe:client_failures:ratio1m{service="shop.Cart"}'
            value: 0.25
    alert_rule_test:
      - eval_time: 4m
        alertname: TroupeHighErrorRate
        exp_alerts:
          - exp_labels: {service: shop.Cart}
            exp_annotations:
              summary: "25% of calls to shop.Cart are failing"
              description: "Run troupe calls and troupe explain shop.Cart to find the cause."
      - eval_time: 1m
        alertname: TroupeNodeDied
      - eval_time: 4m
        alertname: TroupeNodeDied
        exp_alerts:
          - exp_annotations:
              summary: "1 node(s) were recently declared dead"
      - eval_time: 4m
        alertname: TroupeEventLoopBusy
  # Each alert fires for bank.Account, and none fires for the healthy bank.Teller.
  - interval: 15s
    input_series:
      - series: 'troupe_actor_store_ready{service="bank.Account",instance="bank-1"}'
        values: "1x4 0x16"
      - series: 'troupe_actor_store_login_failures_total{service="bank.Account",instance="bank-1"}'
        values: "0+10x20"
      - series: 'troupe_actor_store_errors_total{service="bank.Account",operation="save"}'
        values: "0+10x20"
      - series: 'troupe_actor_store_duration_seconds_count{service="bank.Account",operation="save"}'
        values: "0+100x20"
      - series: 'troupe_actor_store_duration_seconds_bucket{service="bank.Account",operation="save",le="0.25"}'
        values: "0+50x20"
      - series: 'troupe_actor_store_duration_seconds_bucket{service="bank.Account",operation="save",le="1"}'
        values: "0+100x20"
      - series: 'troupe_actor_store_duration_seconds_bucket{service="bank.Account",operation="save",le="+Inf"}'
        values: "0+100x20"
      - series: 'troupe_actor_store_rollbacks_total{service="bank.Account"}'
        values: "0x8 1x12"
      - series: 'troupe_actor_store_foreign_writes_total{service="bank.Account"}'
        values: "0x8 1+1x12"
      - series: 'troupe_actor_reminder_lateness_seconds_bucket{service="bank.Account",le="10"}'
        values: "0+1x20"
      - series: 'troupe_actor_reminder_lateness_seconds_bucket{service="bank.Account",le="60"}'
        values: "0+5x20"
      - series: 'troupe_actor_reminder_lateness_seconds_bucket{service="bank.Account",le="+Inf"}'
        values: "0+5x20"
      - series: 'troupe_actor_dead_letters_total{service="bank.Account"}'
        values: "0x8 2x12"
      - series: 'troupe_actor_inbox_age_seconds{service="bank.Account"}'
        values: "60+15x20"
      - series: 'troupe_actor_quarantined_calls_total{service="bank.Account"}'
        values: "0x8 1x12"
      - series: 'troupe_actor_inbox_age_seconds{service="bank.Teller"}'
        values: "1x14 90 1x5"
      - series: 'troupe_actor_quarantined_calls_total{service="bank.Teller"}'
        values: "1x20"
      - series: 'troupe_actor_store_ready{service="bank.Teller",instance="bank-1"}'
        values: "1x14 0 1x5"
      - series: 'troupe_actor_store_errors_total{service="bank.Teller",operation="save"}'
        values: "3x20"
      - series: 'troupe_actor_store_duration_seconds_count{service="bank.Teller",operation="save"}'
        values: "0+100x20"
      - series: 'troupe_actor_store_duration_seconds_bucket{service="bank.Teller",operation="save",le="0.25"}'
        values: "0+100x20"
      - series: 'troupe_actor_store_duration_seconds_bucket{service="bank.Teller",operation="save",le="+Inf"}'
        values: "0+100x20"
      - series: 'troupe_actor_store_rollbacks_total{service="bank.Teller"}'
        values: "1x20"
      - series: 'troupe_actor_store_foreign_writes_total{service="bank.Teller"}'
        values: "0x20"
      - series: 'troupe_actor_reminder_lateness_seconds_bucket{service="bank.Teller",le="10"}'
        values: "0+5x20"
      - series: 'troupe_actor_reminder_lateness_seconds_bucket{service="bank.Teller",le="+Inf"}'
        values: "0+5x20"
      - series: 'troupe_actor_dead_letters_total{service="bank.Teller"}'
        values: "0x20"
    alert_rule_test:
      - eval_time: 4m
        alertname: TroupeStoreUnavailable
        exp_alerts:
          - exp_labels: {service: bank.Account, instance: bank-1}
            exp_annotations:
              summary: "bank-1 cannot use the actor store of bank.Account"
              description: "The node's log has the store's error."
      - eval_time: 4m
        alertname: TroupeStoreLoginFails
        exp_alerts:
          - exp_labels: {instance: bank-1}
            exp_annotations:
              summary: "bank-1 cannot log in to the actor store; check its database password"
      - eval_time: 4m
        alertname: TroupeStoreErrors
        exp_alerts:
          - exp_labels: {service: bank.Account}
            exp_annotations:
              summary: "10% of the store operations of bank.Account are failing"
      - eval_time: 4m
        alertname: TroupeStoreSlow
        exp_alerts:
          - exp_labels: {service: bank.Account}
            exp_annotations:
              summary: "Saves of bank.Account are slow"
      - eval_time: 4m
        alertname: TroupeStoreLostData
        exp_alerts:
          - exp_labels: {service: bank.Account}
            exp_annotations:
              summary: "The actor store of bank.Account has lost committed data"
              description: "The database was restored, or it failed over to a standby that was behind."
      - eval_time: 4m
        alertname: TroupeStoreShared
        exp_alerts:
          - exp_labels: {service: bank.Account}
            exp_annotations:
              summary: "Another cluster is using the actor store of bank.Account"
      - eval_time: 4m
        alertname: TroupeRemindersLate
        exp_alerts:
          - exp_labels: {service: bank.Account}
            exp_annotations:
              summary: "Reminders of bank.Account are firing late"
      - eval_time: 4m
        alertname: TroupeDeadLetters
        exp_alerts:
          - exp_labels: {service: bank.Account}
            exp_annotations:
              summary: "Reminders or messages of bank.Account have become dead letters"
      - eval_time: 4m
        alertname: TroupeInboxBacklog
        exp_alerts:
          - exp_labels: {service: bank.Account}
            exp_annotations:
              summary: "Messages to bank.Account have waited for over a minute"
              description: "Their receiver is busy or keeps failing. Run troupe actor pending bank.Account."
      - eval_time: 4m
        alertname: TroupeCallQuarantined
        exp_alerts:
          - exp_labels: {service: bank.Account}
            exp_annotations:
              summary: "A call, message, reminder or hook of bank.Account crashes nodes, and is quarantined"
  # Forwarded errors, scanners and failed probes fire none of the gateway's alerts.
  - interval: 15s
    input_series:
      - series: 'troupe_gateway_requests_total{service="shop.Cart",reason="upstream"}'
        values: "0+20x20"
      - series: 'troupe_gateway_requests_total{service="shop.Cart",reason="stream_limit"}'
        values: "0+10x20"
      - series: 'troupe_gateway_requests_total{service="shop.Cart",reason="unauthenticated"}'
        values: "0+40x20"
      - series: 'troupe_gateway_requests_total{service="unknown",reason="denied"}'
        values: "0+30x20"
      - series: 'troupe_gateway_requests_total{service="troupe.Gateway",reason="no_replica"}'
        values: "0+50x20"
      - series: 'troupe_gateway_connections_accepted_total{instance="edge-1"}'
        values: "0+20x20"
      - series: 'troupe_gateway_connections_closed_total{instance="edge-1",reason="tls_handshake"}'
        values: "0+10x20"
      - series: 'troupe_gateway_streams{instance="edge-1"}'
        values: "90x20"
      - series: 'troupe_gateway_streams_limit{instance="edge-1"}'
        values: "100x20"
      - series: 'troupe_memory_budget_used_bytes{instance="edge-1"}'
        values: "65x20"
      - series: 'troupe_memory_budget_used_bytes{instance="cart-1"}'
        values: "62x20"
      - series: 'troupe_actor_bytes{instance="cart-1",service="shop.Cart"}'
        values: "60x20"
      - series: 'troupe_memory_budget_limit_bytes{instance="cart-1"}'
        values: "100x20"
      - series: 'troupe_memory_budget_limit_bytes{instance="edge-1"}'
        values: "100x20"
    alert_rule_test:
      - eval_time: 4m
        alertname: TroupeGatewayRejectsRequests
        exp_alerts:
          - exp_labels: {reason: stream_limit}
            exp_annotations:
              summary: "Gateways reject 10% of their requests (stream_limit)"
      - eval_time: 4m
        alertname: TroupeGatewayDeniesClients
        exp_alerts:
          - exp_labels: {reason: unauthenticated}
            exp_annotations:
              summary: "Gateways deny 40% of their requests (unauthenticated)"
      - eval_time: 4m
        alertname: TroupeGatewayDropsConnections
        exp_alerts:
          - exp_labels: {instance: edge-1}
            exp_annotations:
              summary: "edge-1 drops 50% of its connections"
      - eval_time: 4m
        alertname: TroupeGatewayNearlyFull
        exp_alerts:
          - exp_labels: {instance: edge-1}
            exp_annotations:
              summary: "edge-1 is near its limit on streams or connections"
      - eval_time: 4m
        alertname: TroupeMemoryBudgetLow
        exp_alerts:
          - exp_labels: {instance: edge-1}
            exp_annotations:
              summary: "edge-1 uses 65% of its memory budget"
