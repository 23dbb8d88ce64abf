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
