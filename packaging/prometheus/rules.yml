# Alerts for Prometheus. See docs/guide/alerts.md.
#
# The daemons decide what pages, and each reports on the whole overlay. These rules make one alert of
# their reports for each service, and keep it until a daemon knows that the outage is over.
groups:
  - name: grapevine
    interval: 15s
    rules:
      # `up` of the daemons alone, because other targets can have the same `instance` or `job`. A
      # target that is down has no metrics, so this rule remembers that it was a daemon. One that has
      # never answered can be known only by the name of its job.
      - record: instance:grapevine_target:up
        expr: |
          up{job="grapevine"}
          or up and grapevine_uptime_seconds
          or up and last_over_time(instance:grapevine_target:up[1d])
      # Only a daemon that exports grapevine_alert, and has read its overlay, has this `kind`. One
      # that has hung answers a waiting scrape with old news, so that scrape is left out. An isolated
      # daemon reaches only itself, although in a large overlay it keeps the others as members.
      - record: instance_overlay:grapevine_members_reached:sum
        expr: |
          (group by (instance, overlay) (grapevine_problem_since_seconds{kind="isolated"})
           or sum by (instance, overlay) (grapevine_members{status=~"alive|suspect"}))
          and on (instance, overlay) grapevine_problems{kind="service_warning"}
          unless on (instance) (up offset 15s == 0 and instance:grapevine_target:up)
      - record: overlay:grapevine_members_reached:max
        expr: max by (overlay) (instance_overlay:grapevine_members_reached:sum)
      # A daemon that is cut off takes all others for dead. So the alerts use only the daemons that
      # reach the most members. A majority would not do: Prometheus may scrape only two daemons.
      - record: instance_overlay:grapevine_members_reached:best
        expr: |
          instance_overlay:grapevine_members_reached:sum
          == on (overlay) group_left overlay:grapevine_members_reached:max
      # The two halves of a split overlay can be the larger one in turn. So a daemon that reaches more
      # than half as many members as the best one keeps its alerts open. For the alert of
      # their own isolation, all isolated daemons count as one such half.
      - record: overlay_id:grapevine_problem:present
        expr: |
          group by (overlay, id, kind) (
            grapevine_problem_since_seconds
            and on (instance, overlay) instance_overlay:grapevine_members_reached:best
            or label_replace(grapevine_alert_since_seconds or grapevine_alert, "id", "$1", "incident", "(.*)")
            and on (instance, overlay) 2 * instance_overlay:grapevine_members_reached:sum
              > on (overlay) group_left overlay:grapevine_members_reached:max
            or on (overlay, id) 2 * count by (overlay, id) (grapevine_problem_since_seconds{kind="isolated"})
              > on (overlay) group_left overlay:grapevine_members_reached:max)
      # For dashboards and rules of your own. Prometheus renames `service` if the target has it too.
      - record: overlay_service:grapevine_service_state:present
        expr: |
          group by (overlay, service, state) (
            label_replace(grapevine_service_state{state=~"down|short"}, "service", "$1", "exported_service", "(.+)")
            and on (instance, overlay) instance_overlay:grapevine_members_reached:best)

      # A daemon that has just started, or that is isolated, cannot know that an incident is over.
      - record: overlay:grapevine_witness:present
        expr: |
          group by (overlay) (
            instance_overlay:grapevine_members_reached:best
            unless on (instance) grapevine_uptime_seconds < 60
            unless on (instance, overlay) grapevine_problem_since_seconds{kind="isolated"})
      # Testimony counts from any daemon, because only the small side of a partition sees its callers.
      - record: overlay_incident:grapevine_alert:heard
        expr: |
          group by (overlay, incident, alert, subject) (
            grapevine_alert and on (instance, overlay) instance_overlay:grapevine_members_reached:best
            or grapevine_alert{testimony="true"} and on (instance, overlay) instance_overlay:grapevine_members_reached:sum)
      - record: overlay_id:grapevine_alert:reported
        expr: |
          group by (overlay, id, alert, service, critical) (
            label_replace(label_replace(
              label_replace(overlay_incident:grapevine_alert:heard, "id", "$1", "incident", "(.*)"),
              "service", "$1", "subject", "(.*)"),
              "critical", "yes", "alert", "service_down|service_short|partition|group_at_risk"))
      # This rule reads its own last result. An alert stays, with its labels, while
      #   1. it is reported, even if daemons differ in the kind of a warning;
      #   2. its subject is listed as bad, unless it was critical and now has only a warning; or
      #   3. no daemon can know, for at most a day, so that the alerts of a removed overlay end.
      - record: overlay_id:grapevine_alert:open
        expr: |
          (
            overlay_id:grapevine_alert:open
            and on (overlay, id, critical) overlay_id:grapevine_alert:reported
          ) or (
            overlay_id:grapevine_alert:open
            and on (overlay, id) overlay_id:grapevine_problem:present
            unless (overlay_id:grapevine_alert:open{critical="yes"}
                    and on (overlay, id) overlay_id:grapevine_alert:reported)
          ) or (
            overlay_id:grapevine_alert:open
            unless on (overlay) overlay:grapevine_witness:present
            and on (overlay) count_over_time(overlay:grapevine_members_reached:max[1d])
          ) or on (overlay, id, critical)
            topk by (overlay, id, critical) (1, overlay_id:grapevine_alert:reported)

      - alert: GrapevineServiceDown
        expr: group by (overlay, service) (overlay_id:grapevine_alert:open{alert="service_down"})
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }} is down, or its callers get no instance"
          description: "`grapevine status` names the cause."

      - alert: GrapevineServiceShort
        expr: group by (overlay, service) (overlay_id:grapevine_alert:open{alert="service_short"})
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }} has fewer instances than it needs"
          description: "Repair those that `grapevine service show {{ $labels.service }}` names, or start more."

      - alert: GrapevineInstancesBroken
        expr: group by (overlay, service) (overlay_id:grapevine_alert:open{alert="instances_broken"})
        labels: {severity: warning}
        annotations:
          summary: "Instances of {{ $labels.service }} have crashed, or their checks fail or warn"
          description: "`grapevine service show {{ $labels.service }}` has the reasons."

      - alert: GrapevinePartition
        expr: group by (overlay, id) (overlay_id:grapevine_alert:open{alert="partition"})
        labels: {severity: critical}
        annotations:
          summary: "A part of the overlay {{ $labels.overlay }} is unreachable ({{ $labels.id }})"
          description: "Run `grapevine status` on both sides, and check the network between them."

      - alert: GrapevineGroupAtRisk
        expr: |
          group by (overlay, group) (
            label_replace(overlay_id:grapevine_alert:open{alert="group_at_risk"}, "group", "$1", "id", "group_at_risk:(.*)"))
        labels: {severity: critical}
        annotations:
          summary: "The group {{ $labels.group }} has no worker, fails its jobs, has a large backlog, or drops jobs"
          description: "Start or repair its workers. `grapevine groups` shows them and the waiting jobs."

      - alert: GrapevineMemberDead
        expr: group by (overlay, id) (overlay_id:grapevine_alert:open{alert="member_dead"})
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.id | reReplaceAll "^member:" "" }} is dead, or has not returned'
          description: "`grapevine status` shows what is missing with it, and whether its ports still answer."

      - alert: GrapevineCondition
        expr: group by (overlay, id) (overlay_id:grapevine_alert:open{alert="condition"})
        labels: {severity: warning}
        annotations:
          summary: 'Hosts report {{ $labels.id | reReplaceAll "^condition:" "" }}'
          description: "`grapevine status` names the hosts, the reason and the cure."

      # A target that is down has no metrics, so this rule remembers that it was ephemeral.
      - record: instance:grapevine_ephemeral:last
        expr: |
          group by (instance) (grapevine_ephemeral == 1)
          or (instance:grapevine_ephemeral:last and on (instance) instance:grapevine_target:up == 0)
      # Dead hosts have an alert of their own, and so has the loss of all targets.
      - record: instance:grapevine_missing:since_seconds
        expr: |
          (instance:grapevine_missing:since_seconds or group by (instance) (instance:grapevine_target:up) * time())
          and on (instance) instance:grapevine_target:up == 0
          unless on (instance) instance:grapevine_ephemeral:last
          unless on () overlay_id:grapevine_problem:present{kind=~"member_dead|zone_unreachable|isolated"}
          and on () overlay:grapevine_members_reached:max
      - alert: GrapevineDaemonMissing
        # Not `for`, which would add up the reboots of several hosts. Once it fires, it stays until
        # all targets answer.
        expr: |
          group(time() - instance:grapevine_missing:since_seconds >= 300)
          or (group(ALERTS{alertname="GrapevineDaemonMissing"})
              and on () (instance:grapevine_target:up == 0 unless on (instance) instance:grapevine_ephemeral:last))
        labels: {severity: warning}
        annotations:
          summary: "Prometheus cannot scrape some daemons of Grapevine"
          description: "Its list of targets has the errors. Check daemon and token, or remove a retired host there."

      - alert: GrapevineUnwatched
        expr: absent(overlay:grapevine_members_reached:max)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No daemon reports incidents, so the other alerts of Grapevine cannot fire"
          description: "Check the targets of Prometheus and their token."
