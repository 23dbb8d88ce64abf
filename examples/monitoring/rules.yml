# What to keep as series of their own, and what to wake somebody for.
groups:
  - name: troupe
    rules:
      # Of the calls of a service, the share that failed for no reason of the application's.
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
          summary: "{{ $value | humanizePercentage }} of the calls of {{ $labels.service }} fail"
          description: "troupe calls and troupe explain {{ $labels.service }} tell why."
      - alert: TroupeServiceOverloaded
        expr: |
          sum by (service) (rate(troupe_server_requests_total{code="RESOURCE_EXHAUSTED"}[1m]))
            / sum by (service) (rate(troupe_server_requests_total[1m])) > 0.05
        for: 2m
        annotations:
          summary: "{{ $labels.service }} is asked for more than it can do"
      - alert: TroupeNodeDied
        expr: max(troupe_members{state="dead"}) > 0
        annotations:
          summary: "{{ $value }} nodes of the cluster have died lately"
      - alert: TroupeEventLoopBusy
        expr: min_over_time(troupe_event_loop_delay_seconds[1m]) > 0.02
        annotations:
          summary: "The event loop of {{ $labels.instance }} is busy for {{ $value | humanizeDuration }} at a time"
          description: "A service on it takes long: hosting.runs_on pool or thread would keep its node responsive."
      - alert: TroupeCertificateExpiring
        expr: troupe_certificate_seconds_left < 7 * 86400
        annotations:
          summary: "The certificate of {{ $labels.instance }} ends in {{ $value | humanizeDuration }}"
