# promtool test rules rules_test.yml
# tests/system/test_alerts.py runs this, and also gives the rules the metrics of real daemons.
rule_files: [rules.yml]
evaluation_interval: 1m
tests:
  - name: a crashed only instance is one alert for all daemons
    interval: 1m
    input_series:
      - {series: 'grapevine_problems{instance="a", overlay="o"}', values: 0x10}
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x10}
      - {series: 'grapevine_members{instance="b", overlay="o", status="alive"}', values: 3x10}
      - series: grapevine_problem_since_seconds{instance="a", overlay="o", id="crashed:db", kind="service_crashed"}
        values: 1x10
      - series: grapevine_service_state{instance="a", overlay="o", service="db", state="down"}
        values: 1x10
      - series: grapevine_problem_since_seconds{instance="b", overlay="o", id="crashed:db", kind="service_crashed"}
        values: 1x10
      - series: grapevine_service_state{instance="b", overlay="o", service="db", state="down"}
        values: 1x10
    promql_expr_test:
      - expr: &firing count by (alertname, service, id) (ALERTS{alertstate="firing"})
        eval_time: 0m
        exp_samples: []
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="GrapevineServiceDown", service="db"}', value: 1}
      - expr: *firing
        eval_time: 10m
        exp_samples:
          - {labels: '{alertname="GrapevineServiceDown", service="db"}', value: 1}

  - name: a service has fewer instances than it needs
    interval: 1m
    input_series:
      - {series: 'grapevine_problems{instance="a", overlay="o"}', values: 0x10}
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x10}
      - series: grapevine_problem_since_seconds{instance="a", overlay="o", id="short:web", kind="service_short"}
        values: 1x10
      - series: grapevine_service_state{instance="a", overlay="o", service="web", state="short"}
        values: 1x10
    promql_expr_test:
      - expr: *firing
        eval_time: 2m
        exp_samples: []
      - expr: *firing
        eval_time: 3m
        exp_samples:
          - {labels: '{alertname="GrapevineServiceShort", service="web"}', value: 1}

  - name: an instance crashes, then fails its checks, then flaps
    interval: 1m
    input_series:
      - {series: 'grapevine_problems{instance="a", overlay="o"}', values: 0x10}
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x10}
      - series: grapevine_problem_since_seconds{instance="a", overlay="o", id="crashed:web", kind="service_crashed"}
        values: 1 1 stale
      - series: grapevine_problem_since_seconds{instance="a", overlay="o", id="failing:web", kind="service_failing"}
        values: _ _ 1 1 stale
      - series: grapevine_problem_since_seconds{instance="a", overlay="o", id="flapping:web", kind="service_flapping"}
        values: _ _ _ _ 1 1
      - series: grapevine_service_state{instance="a", overlay="o", service="web", state="degraded"}
        values: 1x10
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="GrapevineInstancesBroken", service="web"}', value: 1}

  - name: both halves of an even partition are heard
    interval: 1m
    input_series:
      - {series: 'grapevine_problems{instance="a", overlay="o"}', values: 0x10}
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 4x10}
      - {series: 'grapevine_members{instance="b", overlay="o", status="alive"}', values: 4x10}
      - series: grapevine_problem_since_seconds{instance="a", overlay="o", id="zone:ams", kind="zone_unreachable"}
        values: 1x10
      - series: grapevine_problem_since_seconds{instance="b", overlay="o", id="zone:fra", kind="zone_unreachable"}
        values: 1x10
    promql_expr_test:
      - expr: *firing
        eval_time: 0m
        exp_samples: []
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="GrapevinePartition", id="zone:ams"}', value: 1}
          - {labels: '{alertname="GrapevinePartition", id="zone:fra"}', value: 1}

  - name: the only scraped daemon reaches nobody
    interval: 1m
    input_series:
      - {series: 'grapevine_problems{instance="a", overlay="o"}', values: 0x10}
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 1x10}
      - series: grapevine_problem_since_seconds{instance="a", overlay="o", id="isolated", kind="isolated"}
        values: 1x10
    promql_expr_test:
      - expr: *firing
        eval_time: 1m
        exp_samples:
          - {labels: '{alertname="GrapevinePartition", id="isolated"}', value: 1}

  - name: a daemon that is cut off is a dead member, and its view is ignored
    interval: 1m
    input_series:
      - {series: 'grapevine_problems{instance="a", overlay="o"}', values: 0x10}
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 7x10}
      - {series: 'grapevine_members{instance="b", overlay="o", status="alive"}', values: 1x10}
      - series: grapevine_problem_since_seconds{instance="a", overlay="o", id="member:b", kind="member_dead"}
        values: 1x10
      - series: grapevine_problem_since_seconds{instance="b", overlay="o", id="isolated", kind="isolated"}
        values: 1x10
      - series: grapevine_problem_since_seconds{instance="b", overlay="o", id="member:a", kind="member_dead"}
        values: 1x10
      - series: grapevine_service_state{instance="b", overlay="o", service="db", state="down"}
        values: 1x10
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="GrapevineMemberDead", id="member:b"}', value: 1}
    alert_rule_test:
      - eval_time: 10m
        alertname: GrapevineMemberDead
        exp_alerts:
          - exp_labels: {overlay: o, id: "member:b", severity: warning}
            exp_annotations:
              summary: b is dead
              description: "Check the host and its daemon. `grapevine status` shows what is missing with it."

  - name: a renderer fails
    interval: 1m
    input_series:
      - {series: 'grapevine_problems{instance="a", overlay="o"}', values: 0x10}
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x10}
      - series: grapevine_problem_since_seconds{instance="a", overlay="o", id="condition:template_failing:nginx", kind="condition"}
        values: 1x10
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="GrapevineCondition", id="condition:template_failing:nginx"}', value: 1}

  - name: no daemon is scraped
    interval: 1m
    promql_expr_test:
      - expr: *firing
        eval_time: 4m
        exp_samples: []
      - expr: *firing
        eval_time: 5m
        exp_samples:
          - {labels: '{alertname="GrapevineUnwatched"}', value: 1}

  - name: a drain of all instances is no alert
    interval: 1m
    input_series:
      - {series: 'grapevine_problems{instance="a", overlay="o"}', values: 0x10}
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x10}
      - series: grapevine_service_state{instance="a", overlay="o", service="web", state="idle"}
        values: 1x10
    promql_expr_test:
      - expr: max_over_time(ALERTS{alertstate="firing"}[10m])
        eval_time: 10m
        exp_samples: []

  - name: a deploy with a gap of two minutes and a reboot of four is no alert
    interval: 1m
    input_series:
      - {series: 'grapevine_problems{instance="a", overlay="o"}', values: 0x10}
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x10}
      - series: grapevine_service_state{instance="a", overlay="o", service="web", state="short"}
        values: _ 1 1 1 stale
      - series: grapevine_problem_since_seconds{instance="a", overlay="o", id="short:web", kind="service_short"}
        values: _ 1 1 1 stale
      - series: grapevine_problem_since_seconds{instance="a", overlay="o", id="member:b", kind="member_dead"}
        values: _ 1 1 1 1 1 stale
    promql_expr_test:
      - expr: max_over_time(ALERTS{alertstate="firing"}[10m])
        eval_time: 10m
        exp_samples: []
