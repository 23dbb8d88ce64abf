# The gateway that `troupe up` starts. In production: each node's option metrics_listen, by your service discovery.
global:
  scrape_interval: 5s
rule_files:
  - rules.yml
scrape_configs:
  - job_name: troupe
    static_configs:
      - targets: ["127.0.0.1:8080"]
