# For `promtool test rules`.
rule_files: [../../infra/monitoring/alerts.yaml]
tests:
  - name: a healthy installation is quiet, and a service whose processes are all gone is missed
    interval: 1m
    input_series:
      - { series: colonnade_merger_redis_usable, values: 1+0x20 stale }
      - { series: colonnade_health_examinations_total, values: 1+1x20 21+0x20 }
      - { series: colonnade_hook_runner_leads, values: 1+0x20 stale }
      - { series: colonnade_audit_sink_file_writer, values: 1+0x20 stale }
    promql_expr_test:
      - { expr: ALERTS, eval_time: 15m, exp_samples: [] }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="HealthIsUnknown"}', value: 1 }
          - { labels: '{alertname="NoMerger"}', value: 1 }
          - { labels: '{alertname="NoHookRunner"}', value: 1 }
          - { labels: '{alertname="AuditNoWriter"}', value: 1 }
  - name: the very first failure of a hook alerts, and the alert ends
    interval: 1m
    input_series:
      - { series: 'colonnade_hooks_total{event="pillar-changed",status="error"}', values: _x20 1+0x40 }
    promql_expr_test:
      - expr: count(ALERTS{alertname="HookFails"})
        eval_time: 22m
        exp_samples: [{ labels: '{}', value: 1 }]
      - { expr: 'ALERTS{alertname="HookFails"}', eval_time: 50m, exp_samples: [] }
  - name: a rotator that is gone, a rotation that does not end, and the first dropped audit events alert
    interval: 1m
    input_series:
      - { series: colonnade_tls_leader, values: 1+0x50 stale }
      - { series: 'colonnade_tls_condition{type="Ready"}', values: 0+0x70 }
      - { series: 'apiserver_audit_error_total{plugin="webhook"}', values: _x50 717+0x20 }
    promql_expr_test:
      - { expr: 'ALERTS{alertname=~".*Tls.*|Kubernetes.*",alertstate="firing"}', eval_time: 40m, exp_samples: [] }
      - expr: count(ALERTS{alertname=~".*Tls.*|Kubernetes.*",alertstate="firing"})
        eval_time: 65m
        exp_samples: [{ labels: '{}', value: 3 }]
  - name: a problem of health alerts once for all processes, and is critical when something has stopped
    interval: 1m
    input_series:
      - { series: 'colonnade_health_problem{check="stream",about="AUDIT",instance="a"}', values: 1+0x10 2+0x10 }
      - { series: 'colonnade_health_problem{check="stream",about="AUDIT",instance="b"}', values: 1+0x10 2+0x10 }
    promql_expr_test:
      - expr: count by (severity) (ALERTS{alertname="StreamFills",alertstate="firing"})
        eval_time: 5m
        exp_samples: [{ labels: '{severity="warning"}', value: 1 }]
      - expr: count by (severity) (ALERTS{alertname="StreamFills",alertstate="firing"})
        eval_time: 18m
        exp_samples: [{ labels: '{severity="critical"}', value: 1 }]
  - name: the protector, the issuer, a bridge key and a missing process alert, but a restarting merger does not
    interval: 1m
    input_series:
      - { series: 'colonnade_health_problem{check="root_key",about="a"}', values: 2+0x5 }
      - { series: 'colonnade_health_problem{check="issuer",about="https://id.example"}', values: 2+0x5 }
      - { series: 'colonnade_health_problem{check="bridge_key",about="east"}', values: 1+0x5 }
      - { series: 'colonnade_health_problem{check="host",about="a"}', values: 1+0x5 }
      - { series: 'colonnade_health_problem{check="salt_box",about="channel"}', values: _ _ 2 2 stale }
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing",about!=""})
        eval_time: 3m
        exp_samples:
          - { labels: '{alertname="RootKeyIsAtRisk"}', value: 1 }
          - { labels: '{alertname="IssuerIsUnusable"}', value: 1 }
          - { labels: '{alertname="BridgeKeyIsOutdated"}', value: 1 }
          - { labels: '{alertname="HostLacksServices"}', value: 1 }
  - name: an unregistered master alerts until it is registered
    interval: 1m
    input_series:
      - { series: 'colonnade_health_problem{check="unregistered_master",about="east"}', values: 2+0x10 stale }
    promql_expr_test:
      - expr: count by (about) (ALERTS{alertname="MasterIsNotRegistered",alertstate="firing"})
        eval_time: 10m
        exp_samples: [{ labels: '{about="east"}', value: 1 }]
      - { expr: 'ALERTS{alertname="MasterIsNotRegistered"}', eval_time: 30m, exp_samples: [] }
  - name: a short-lived certificate is quiet, then warns when its renewal is overdue, and pages near its end
    interval: 1m
    input_series:
      - { series: 'colonnade_tls_certificate_expiry_seconds{ingresstls="short"}', values: 2400+0x40 }
      - { series: 'colonnade_tls_certificate_warning_seconds{ingresstls="short"}', values: 600+0x40 }
      - { series: 'colonnade_tls_certificate_urgent_seconds{ingresstls="short"}', values: _x10 1800+0x30 }
      - { series: 'colonnade_tls_condition{ingresstls="short",type="Degraded"}', values: 0+0x9 1+0x30 }
    promql_expr_test:
      - { expr: 'ALERTS{ingresstls="short"}', eval_time: 5m, exp_samples: [] }
      - expr: count by (alertname, severity) (ALERTS{ingresstls="short"})
        eval_time: 20m
        exp_samples: [{ labels: '{alertname="CertificateExpires",severity="warning"}', value: 1 }]
      - expr: count by (alertname, type) (ALERTS{ingresstls="short",severity="critical"})
        eval_time: 35m
        exp_samples: [{ labels: '{alertname="TlsRotationNeedsYou",type="Degraded"}', value: 1 }]
  - name: a rotator that reports no stages alerts at 21 days, and pages for any Degraded rotation
    interval: 1m
    input_series:
      - { series: 'colonnade_tls_certificate_expiry_seconds{ingresstls="old"}', values: 1728000+0x5 }
      - { series: 'colonnade_tls_condition{ingresstls="old",type="Degraded"}', values: 1+0x5 }
    promql_expr_test:
      - expr: count(ALERTS{ingresstls="old",alertstate="firing"})
        eval_time: 3m
        exp_samples: [{ labels: '{}', value: 2 }]
