rule_files: [../alerts.yml]
evaluation_interval: 10s
tests:
  - interval: 10s
    input_series:
      - { series: 'rondel_error_ratio{instance="a",service="shop",id="shop",member="web2"}', values: 0.5x3 }
      - { series: 'rondel_error_ratio{instance="b",service="shop",id="shop",member="web2"}', values: 0.5x3 }
      - { series: 'rondel_error_ratio{instance="a"}', values: 0.2 0.2 1 1 }
      - { series: 'rondel_virtual_ip_held{instance="a",address="10.0.0.100"}', values: 1 0 0 0 }
    alert_rule_test:
      - alertname: RondelInstanceFails
        eval_time: 0s
        exp_alerts:
          - exp_labels: { service: shop, id: shop, member: web2 }
            exp_annotations: { summary: shop on web2 answers 50% of its requests with errors. }
      - { alertname: RondelSiteDown, eval_time: 10s, exp_alerts: [] }
      - alertname: RondelSiteDown
        eval_time: 20s
        exp_alerts:
          - exp_labels: { severity: page }
            exp_annotations: { summary: "The site is down: 100% of its requests fail." }
      - { alertname: RondelVirtualIPVacant, eval_time: 20s, exp_alerts: [] }
      - alertname: RondelVirtualIPVacant
        eval_time: 30s
        exp_alerts:
          - exp_labels: { severity: page, address: 10.0.0.100 }
            exp_annotations: { summary: "No member holds 10.0.0.100: the site is down there." }
