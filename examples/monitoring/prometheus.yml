# Prometheus reads the figures of all agents, which have telemetry { address = ":8704" }.
global:
  scrape_interval: 10s
  evaluation_interval: 10s

rule_files: [alerts.yml]

scrape_configs:
  - job_name: rondel
    static_configs:
      - targets: ["10.0.0.11:8704", "10.0.0.12:8704", "10.0.0.13:8704"]
