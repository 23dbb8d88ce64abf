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
