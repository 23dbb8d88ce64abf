# Scrapes the gateway that `troupe up` starts. In production, use service discovery to scrape each node's
# `metrics_listen` address instead.
global:
  scrape_interval: 5s
rule_files:
  - rules.yml
scrape_configs:
  - job_name: troupe
    static_configs:
      - targets: ["127.0.0.1:8080"]
