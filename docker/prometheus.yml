global:
  scrape_interval: 5s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  - job_name: shardnet
    static_configs:
      - targets: ["node-0:9100", "node-1:9101", "node-2:9102", "node-3:9103"]
