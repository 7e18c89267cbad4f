# promtool test rules rules_test.yml
# tests/system/test_alerts.py runs this. tests/alerts gives the rules to a real Prometheus.
rule_files: [rules.yml]
evaluation_interval: 1m
tests:
  - name: each service is an alert that ends by itself
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x20}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 3x20}
      - {series: 'grapevine_members{instance="b", overlay="o", status="alive"}', values: 3x20}
      - {series: 'grapevine_problems{instance="b", overlay="o", kind="service_warning"}', values: 3x20}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="service_down:db", alert="service_down", subject="db"}', values: 1x4 stale}
      - {series: 'grapevine_alert{instance="b", overlay="o", incident="service_short:web", alert="service_short", subject="web"}', values: _ 1x8 stale}
      - {series: 'grapevine_alert{instance="b", overlay="o", incident="service_down:db", alert="service_down", subject="db"}', values: 1x5 stale}
      - {series: 'grapevine_problem_since_seconds{instance="a", overlay="o", id="member:c", kind="member_dead"}', values: 1x20}
    promql_expr_test:
      # At how many of the 21 evaluations each alert has fired.
      - expr: &minutes sum by (alertname, service, id) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevineServiceDown", service="db"}', value: 6}
          - {labels: '{alertname="GrapevineServiceShort", service="web"}', value: 9}

  - name: of the small side of a partition only testimony counts
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x20}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 3x20}
      - {series: 'grapevine_members{instance="b", overlay="o", status="alive"}', values: 2x20}
      - {series: 'grapevine_problems{instance="b", overlay="o", kind="service_warning"}', values: 3x20}
      - {series: 'grapevine_alert{instance="b", overlay="o", incident="service_down:db", alert="service_down", subject="db", testimony="true"}', values: 1x20}
      - {series: 'grapevine_alert{instance="b", overlay="o", incident="service_down:web", alert="service_down", subject="web"}', values: 1x20}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevineServiceDown", service="db"}', value: 21}

  - name: a daemon that wakes up with an old alert pages nobody
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: _ _ 3x18}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: _ _ 3x18}
      - {series: 'up{instance="a", job="grapevine"}', values: 0 0 1x18}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="service_down:db", alert="service_down", subject="db"}', values: _ _ 1 stale}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples: []

  - name: a target label service merges no outages
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x20}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 3x20}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="crashed:db", alert="service_down", subject="db", service="gv"}', values: 1x20}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="short:web", alert="service_down", subject="web", service="gv"}', values: 1x20}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevineServiceDown", service="db"}', value: 21}
          - {labels: '{alertname="GrapevineServiceDown", service="web"}', value: 21}

  - name: a warning is critical for five minutes
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x20}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 3x20}
      - {series: 'grapevine_problem_since_seconds{instance="a", overlay="o", id="crashed:web", kind="service_crashed"}', values: 1x20}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="crashed:web", alert="instances_broken", subject="web"}', values: 1x20}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="crashed:web", alert="service_short", subject="web"}', values: _ 1x4 stale}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevineInstancesBroken", service="web"}', value: 21}
          - {labels: '{alertname="GrapevineServiceShort", service="web"}', value: 5}

  - name: a group pages once and apart from a service of its name, also while it is only listed
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x20}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 3x20}
      - {series: 'grapevine_members{instance="b", overlay="o", status="alive"}', values: 3x20}
      - {series: 'grapevine_problems{instance="b", overlay="o", kind="service_warning"}', values: 3x20}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="group_at_risk:mail", alert="group_at_risk", group="canary"}', values: 1x4 stale}
      - {series: 'grapevine_alert{instance="b", overlay="o", incident="group_at_risk:mail", alert="group_at_risk"}', values: 1x3 stale _ _ 1x2 stale}
      - {series: 'grapevine_alert_since_seconds{instance="b", overlay="o", incident="group_at_risk:mail", alert="group_at_risk"}', values: 1x9 stale}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="group_at_risk:print", alert="group_at_risk"}', values: 1x1 stale}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="service_down:mail", alert="service_down", subject="mail"}', values: _ 1x2 stale}
    promql_expr_test:
      - expr: sum by (alertname, severity, service, group) (count_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevineGroupAtRisk", severity="critical", group="mail"}', value: 10}
          - {labels: '{alertname="GrapevineGroupAtRisk", severity="critical", group="print"}', value: 2}
          - {labels: '{alertname="GrapevineServiceDown", severity="critical", service="mail"}', value: 3}

  - name: an alert outlasts the restart of the only daemon
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3 3 stale _ 3x16}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 3 3 stale _ 3x16}
      - {series: 'grapevine_uptime_seconds{instance="a"}', values: 900 960 stale _ 5+60x16}
      - {series: 'grapevine_alert_since_seconds{instance="a", overlay="o", incident="service_down:db"}', values: 1 1 stale _ _ 1x4 stale}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="service_down:db", alert="service_down", subject="db"}', values: 1 1 stale _ _ _ 1x3 stale}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevineServiceDown", service="db"}', value: 10}

  - name: an alert outlasts the loss of all daemons, which is one more alert
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3 stale}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 3 stale}
      - {series: 'up{instance="a", job="grapevine"}', values: 1 0x19}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="condition:disk_failing", alert="condition"}', values: 1 stale}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevineCondition", id="condition:disk_failing"}', value: 21}
          - {labels: '{alertname="GrapevineUnwatched"}', value: 15}

  - name: both halves of an even partition are heard
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x20}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 3x20}
      - {series: 'grapevine_members{instance="b", overlay="o", status="alive"}', values: 3x20}
      - {series: 'grapevine_problems{instance="b", overlay="o", kind="service_warning"}', values: 3x20}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="zone:ams", alert="partition"}', values: 1x20}
      - {series: 'grapevine_alert{instance="b", overlay="o", incident="zone:fra", alert="partition"}', values: 1x20}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevinePartition", id="zone:ams"}', value: 21}
          - {labels: '{alertname="GrapevinePartition", id="zone:fra"}', value: 21}

  - name: an isolated daemon ends no alert
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3 1x19}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 3 1x19}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="crashed:db", alert="service_down", subject="db"}', values: 1 stale}
      - {series: 'grapevine_problem_since_seconds{instance="a", overlay="o", id="isolated", kind="isolated"}', values: _ 1x19}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="isolated", alert="partition"}', values: _ _ 1x18}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevineServiceDown", service="db"}', value: 21}
          - {labels: '{alertname="GrapevinePartition", id="isolated"}', value: 19}

  - name: a partition goes on while two daemons meet and two stay isolated, and ends when one is left
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 1x20}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 0x20}
      - {series: 'grapevine_problem_since_seconds{instance="a", overlay="o", id="isolated", kind="isolated"}', values: 1x20}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="isolated", alert="partition"}', values: 1x20}
      - {series: 'grapevine_members{instance="b", overlay="o", status="alive"}', values: 1x9 3x10}
      - {series: 'grapevine_problems{instance="b", overlay="o", kind="service_warning"}', values: 0x20}
      - {series: 'grapevine_problem_since_seconds{instance="b", overlay="o", id="isolated", kind="isolated"}', values: 1x9 stale}
      - {series: 'grapevine_members{instance="c", overlay="o", status="alive"}', values: 1x4 2x4 3x10}
      - {series: 'grapevine_problems{instance="c", overlay="o", kind="service_warning"}', values: 0x20}
      - {series: 'grapevine_problem_since_seconds{instance="c", overlay="o", id="isolated", kind="isolated"}', values: 1x4 stale}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevinePartition", id="isolated"}', value: 10}

  - name: a daemon that is cut off is a dead member, and its view is ignored
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x20}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 3x20}
      - {series: 'grapevine_members{instance="b", overlay="o", status="alive"}', values: 1x20}
      - {series: 'grapevine_problems{instance="b", overlay="o", kind="service_warning"}', values: 1x20}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="member:b", alert="member_dead"}', values: 1x20}
      - {series: 'grapevine_alert{instance="b", overlay="o", incident="isolated", alert="partition"}', values: 1x20}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevineMemberDead", id="member:b"}', value: 21}

  - name: so is one of a large overlay, which keeps the others as members
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 4999x20}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 0x20}
      - {series: 'grapevine_members{instance="b", overlay="o", status="alive"}', values: 5000x20}
      - {series: 'grapevine_problems{instance="b", overlay="o", kind="service_warning"}', values: 0x20}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="member:b", alert="member_dead"}', values: 1x20}
      - {series: 'grapevine_problem_since_seconds{instance="b", overlay="o", id="isolated", kind="isolated"}', values: 1x20}
      - {series: 'grapevine_alert{instance="b", overlay="o", incident="isolated", alert="partition"}', values: 1x20}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevineMemberDead", id="member:b"}', value: 21}

  - name: the targets in a dead rack are no second alert
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x20}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 3x20}
      - {series: 'up{instance="b", job="grapevine"}', values: 0x20}
      - {series: 'grapevine_problem_since_seconds{instance="a", overlay="o", id="member:b", kind="member_dead"}', values: 1x20}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="member:b", alert="member_dead"}', values: _x5 1x15}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevineMemberDead", id="member:b"}', value: 16}

  - name: missing daemons are one alert, which the reboot of another host does not end
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x20}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 3x20}
      - {series: 'up{instance="b", job="grapevine"}', values: 0x14 1x5}
      - {series: 'up{instance="c", job="grapevine"}', values: 0x14 1x5}
      - {series: 'grapevine_problem_since_seconds{instance="a", overlay="o", id="member:d", kind="member_dead"}', values: _x8 1 1 stale}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevineDaemonMissing"}', value: 10}

  - name: reboots in a row and an ephemeral target are no alert
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x20}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 3x20}
      - {series: 'up{instance="b", job="grapevine"}', values: 0x3 1x16}
      - {series: 'up{instance="c", job="grapevine"}', values: 1x3 0x3 1x12}
      - {series: 'up{instance="d", job="grapevine"}', values: 1 0x19}
      - {series: 'grapevine_ephemeral{instance="d"}', values: 1 stale}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples: []

  - name: a problem that is not due is no alert
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x20}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 3x20}
      - {series: 'grapevine_problem_since_seconds{instance="a", overlay="o", id="short:web", kind="service_short"}', values: 1x20}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples: []

  - name: targets without the metrics of problems are noticed
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 3x20}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="condition"}', values: 3x20}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevineUnwatched"}', value: 16}

  - name: an alert stays while the halves of a split are the larger one in turn, but not for a small side
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 4x4 3x4 4x4 2x5}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 0x20}
      - {series: 'grapevine_members{instance="b", overlay="o", status="alive"}', values: 4x20}
      - {series: 'grapevine_problems{instance="b", overlay="o", kind="service_warning"}', values: 0x20}
      - {series: 'grapevine_alert_since_seconds{instance="a", overlay="o", incident="service_down:db"}', values: 1x20}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="service_down:db", alert="service_down", subject="db"}', values: 1x20}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevineServiceDown", service="db"}', value: 15}

  - name: so does a warning that only one daemon reports
    interval: 1m
    input_series:
      - {series: 'grapevine_members{instance="a", overlay="o", status="alive"}', values: 4x4 3x4 4x4 2x5}
      - {series: 'grapevine_problems{instance="a", overlay="o", kind="service_warning"}', values: 0x20}
      - {series: 'grapevine_members{instance="b", overlay="o", status="alive"}', values: 4x20}
      - {series: 'grapevine_problems{instance="b", overlay="o", kind="service_warning"}', values: 0x20}
      - {series: 'grapevine_problem_since_seconds{instance="a", overlay="o", id="failing:web", kind="service_failing"}', values: 1x20}
      - {series: 'grapevine_alert{instance="a", overlay="o", incident="failing:web", alert="instances_broken", subject="web"}', values: 1x20}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevineInstancesBroken", service="web"}', value: 15}

  - name: other targets with the same instance, also in our job, neither silence nor raise an alert
    interval: 1m
    input_series:
      - {series: 'up{instance="a", job="mesh"}', values: 1x20}
      - {series: 'grapevine_uptime_seconds{instance="a", job="mesh"}', values: 99x20}
      - {series: 'grapevine_members{instance="a", job="mesh", overlay="o", status="alive"}', values: 3x20}
      - {series: 'grapevine_problems{instance="a", job="mesh", overlay="o", kind="service_warning"}', values: 0x20}
      - {series: 'up{instance="a", job="web"}', values: 0x20}
      - {series: 'up{instance="a", job="mesh", app="web"}', values: 0x20}
      - {series: 'grapevine_alert{instance="a", job="mesh", overlay="o", incident="service_down:web", alert="service_down", subject="web"}', values: _ _ 1x18}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevineServiceDown", service="web"}', value: 19}

  - name: a missing daemon is noticed in a job of any name, until its target is removed
    interval: 1m
    input_series:
      - {series: 'up{instance="a", job="mesh"}', values: 1x20}
      - {series: 'grapevine_uptime_seconds{instance="a", job="mesh"}', values: 99x20}
      - {series: 'grapevine_members{instance="a", job="mesh", overlay="o", status="alive"}', values: 3x20}
      - {series: 'grapevine_problems{instance="a", job="mesh", overlay="o", kind="service_warning"}', values: 0x20}
      - {series: 'up{instance="b", job="mesh"}', values: 1 0x14 stale}
      - {series: 'grapevine_uptime_seconds{instance="b", job="mesh"}', values: 99 stale}
    promql_expr_test:
      - expr: *minutes
        eval_time: 20m
        exp_samples:
          - {labels: '{alertname="GrapevineDaemonMissing"}', value: 10}
