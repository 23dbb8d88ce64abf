# Prometheus recording rules and alerts for a Troupe cluster.
groups:
  - name: troupe
    rules:
      # The fraction of each service's calls that failed, excluding application-level errors such as NOT_FOUND.
      - record: troupe:client_failures:ratio1m
        expr: |
          sum by (service) (rate(troupe_client_calls_total{code=~"UNAVAILABLE|DEADLINE_EXCEEDED|RESOURCE_EXHAUSTED|INTERNAL|UNKNOWN|DATA_LOSS"}[1m]))
            / sum by (service) (rate(troupe_client_calls_total[1m]))
      - record: troupe:client_call_duration_seconds:p99_1m
        expr: histogram_quantile(0.99, sum by (service, le) (rate(troupe_client_call_duration_seconds_bucket[1m])))

      - alert: TroupeHighErrorRate
        expr: troupe:client_failures:ratio1m > 0.01
        for: 1m
        annotations:
          summary: "{{ $value | humanizePercentage }} of calls to {{ $labels.service }} are failing"
          description: "Run troupe calls and troupe explain {{ $labels.service }} to find the cause."
      - alert: TroupeServiceOverloaded
        expr: |
          sum by (service) (rate(troupe_server_requests_total{code="RESOURCE_EXHAUSTED"}[1m]))
            / sum by (service) (rate(troupe_server_requests_total[1m])) > 0.05
        for: 2m
        annotations:
          summary: "{{ $labels.service }} is overloaded and is shedding requests"
      - alert: TroupeNodeDied
        expr: max(troupe_members{state="dead"}) > 0
        annotations:
          summary: "{{ $value }} node(s) were recently declared dead"
      - alert: TroupeEventLoopBusy
        expr: min_over_time(troupe_event_loop_delay_seconds[1m]) > 0.02
        annotations:
          summary: "The event loop of {{ $labels.instance }} is delayed by {{ $value | humanizeDuration }}"
          description: "A service is blocking the event loop. Set its hosting.runs_on to pool or thread."
      - alert: TroupeCertificateExpiring
        expr: troupe_certificate_seconds_left < 7 * 86400
        annotations:
          summary: "The certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
      # Virtual actors are a cache, which fills its share on a healthy node.
      - record: troupe:actor_bytes
        expr: sum by (instance) (troupe_actor_bytes) or sum by (instance) (0 * troupe_memory_budget_used_bytes)
      - alert: TroupeMemoryBudgetLow
        expr: |
          (troupe_memory_budget_used_bytes - on (instance) troupe:actor_bytes)
            / (troupe_memory_budget_limit_bytes - on (instance) troupe:actor_bytes) > 0.6
        for: 2m
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanizePercentage }} of its memory budget"

      # What external clients see. TroupeHighErrorRate already covers the errors that a gateway only forwards.
      - record: troupe:gateway_requests:rate1m
        expr: sum by (service, status, reason) (rate(troupe_gateway_requests_total{service!="troupe.Gateway"}[1m]))
      - alert: TroupeGatewayRejectsRequests
        expr: |
          sum by (reason) (troupe:gateway_requests:rate1m{reason=~".*_limit|evicted|overloaded|no_replica|authenticator|internal"}
            or troupe:gateway_requests:rate1m{reason="timeout",status!="200"})
            / scalar(sum(troupe:gateway_requests:rate1m)) > 0.01
        for: 1m
        annotations:
          summary: "Gateways reject {{ $value | humanizePercentage }} of their requests ({{ $labels.reason }})"
      # Scanners request unknown paths all the time, so those do not count.
      - alert: TroupeGatewayDeniesClients
        expr: |
          sum by (reason) (troupe:gateway_requests:rate1m{service!="unknown",reason=~"unauthenticated|denied|invalid_request|too_large"})
            / scalar(sum(troupe:gateway_requests:rate1m)) > 0.25
        for: 2m
        annotations:
          summary: "Gateways deny {{ $value | humanizePercentage }} of their requests ({{ $labels.reason }})"
      - alert: TroupeGatewayDropsConnections
        expr: |
          sum by (instance) (rate(troupe_gateway_connections_closed_total{reason=~"connection_limit|evicted|overloaded|tls_handshake"}[1m]))
            / sum by (instance) (rate(troupe_gateway_connections_accepted_total[1m])) > 0.25
        for: 2m
        annotations:
          summary: "{{ $labels.instance }} drops {{ $value | humanizePercentage }} of its connections"
      - alert: TroupeGatewayNearlyFull
        expr: |
          troupe_gateway_streams / troupe_gateway_streams_limit > 0.8
            or troupe_gateway_connections / troupe_gateway_connections_limit > 0.8
        for: 2m
        annotations:
          summary: "{{ $labels.instance }} is near its limit on streams or connections"

      # Virtual actors and their store.
      - alert: TroupeStoreUnavailable
        expr: troupe_actor_store_ready == 0
        for: 1m
        annotations:
          summary: "{{ $labels.instance }} cannot use the actor store of {{ $labels.service }}"
          description: "The node's log has the store's error."
      - alert: TroupeStoreLoginFails
        expr: sum by (instance) (rate(troupe_actor_store_login_failures_total[1m])) > 0
        annotations:
          summary: "{{ $labels.instance }} cannot log in to the actor store; check its database password"
      - alert: TroupeStoreErrors
        expr: |
          sum by (service) (rate(troupe_actor_store_errors_total[1m]))
            / sum by (service) (rate(troupe_actor_store_duration_seconds_count[1m])) > 0.01
        for: 2m
        annotations:
          summary: "{{ $value | humanizePercentage }} of the store operations of {{ $labels.service }} are failing"
      - alert: TroupeStoreSlow
        expr: histogram_quantile(0.99, sum by (service, le) (rate(troupe_actor_store_duration_seconds_bucket{operation="save"}[1m]))) > 0.25
        for: 2m
        annotations:
          summary: "Saves of {{ $labels.service }} are slow"
      - alert: TroupeStoreLostData
        expr: sum by (service) (increase(troupe_actor_store_rollbacks_total[15m])) > 0
        annotations:
          summary: "The actor store of {{ $labels.service }} has lost committed data"
          description: "The database was restored, or it failed over to a standby that was behind."
      - alert: TroupeStoreShared
        expr: sum by (service) (increase(troupe_actor_store_foreign_writes_total[5m])) > 0
        annotations:
          summary: "Another cluster is using the actor store of {{ $labels.service }}"
      - alert: TroupeRemindersLate
        expr: histogram_quantile(0.99, sum by (service, le) (rate(troupe_actor_reminder_lateness_seconds_bucket[1m]))) > 10
        for: 2m
        annotations:
          summary: "Reminders of {{ $labels.service }} are firing late"
      - alert: TroupeDeadLetters
        expr: sum by (service) (increase(troupe_actor_dead_letters_total[15m])) > 0
        annotations:
          summary: "Reminders or messages of {{ $labels.service }} have become dead letters"
      - alert: TroupeInboxBacklog
        expr: max by (service) (troupe_actor_inbox_age_seconds) > 60
        for: 2m
        annotations:
          summary: "Messages to {{ $labels.service }} have waited for over a minute"
          description: "Their receiver is busy or keeps failing. Run troupe actor pending {{ $labels.service }}."
      - alert: TroupeCallQuarantined
        expr: sum by (service) (increase(troupe_actor_quarantined_calls_total[15m])) > 0
        annotations:
          summary: "A call, message, reminder or hook of {{ $labels.service }} crashes nodes, and is quarantined"
