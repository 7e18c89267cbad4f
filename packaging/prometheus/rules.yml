# Alerts for Prometheus. See docs/guide/alerts.md.
#
# Each daemon reports on the whole overlay, so the alerts have no label `instance`: there is one
# alert for each fault, however many daemons you scrape. Drains and clean stops cause none.
groups:
  - name: grapevine
    rules:
      # A daemon that is cut off takes all others for dead. So the alerts use only the daemons that
      # reach the most members. A majority would not do: Prometheus may scrape only two daemons.
      - record: instance_overlay:grapevine_members_reached:best
        expr: |
          sum by (instance, overlay) (grapevine_members{status=~"alive|suspect"})
          == on (overlay) group_left
          max by (overlay) (sum by (instance, overlay) (grapevine_members{status=~"alive|suspect"}))
      - record: overlay_id:grapevine_problem:present
        expr: |
          group by (overlay, id, kind) (
            grapevine_problem_since_seconds
            and on (instance, overlay) instance_overlay:grapevine_members_reached:best)
      - record: overlay_service:grapevine_service_state:present
        expr: |
          group by (overlay, service, state) (
            grapevine_service_state{state=~"down|short"}
            and on (instance, overlay) instance_overlay:grapevine_members_reached:best)

      - alert: GrapevineServiceDown
        expr: group by (overlay, service) (overlay_service:grapevine_service_state:present{state="down"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }} has no available instance"
          description: "`grapevine service show {{ $labels.service }}` says why each instance is out."

      - alert: GrapevineServiceShort
        expr: group by (overlay, service) (overlay_service:grapevine_service_state:present{state="short"})
        # Longer than the gap between the old and the new process of a deploy.
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }} has fewer instances than it needs"
          description: "Repair those that `grapevine service show {{ $labels.service }}` names, or start more."

      - alert: GrapevineInstancesBroken
        # By service, so that an instance that crashes, returns and fails its checks is one alert.
        expr: |
          group by (overlay, service) (label_replace(
            overlay_id:grapevine_problem:present{kind=~"service_crashed|service_failing|service_flapping"},
            "service", "$1", "id", "[a-z]+:(.*)"))
          unless on (overlay, service) overlay_service:grapevine_service_state:present
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Instances of {{ $labels.service }} have crashed or fail their checks"
          description: "Others still serve. `grapevine service show {{ $labels.service }}` has the reasons."

      - alert: GrapevinePartition
        expr: group by (overlay, id) (overlay_id:grapevine_problem:present{kind=~"zone_unreachable|isolated"})
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A part of the overlay {{ $labels.overlay }} is unreachable ({{ $labels.id }})"
          description: "Run `grapevine status` on both sides, and check the network between them."

      - alert: GrapevineMemberDead
        expr: group by (overlay, id) (overlay_id:grapevine_problem:present{kind="member_dead"})
        # Longer than a reboot. A service that needs the host has an earlier alert.
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.id | reReplaceAll "^member:" "" }} is dead'
          description: "Check the host and its daemon. `grapevine status` shows what is missing with it."

      - alert: GrapevineCondition
        expr: group by (overlay, id) (overlay_id:grapevine_problem:present{kind="condition"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: 'Hosts report {{ $labels.id | reReplaceAll "^condition:" "" }}'
          description: "`grapevine status` names the hosts, the reason and the cure."

      - alert: GrapevineUnwatched
        expr: absent(grapevine_problems)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "No daemon reports problems, so the other alerts of Grapevine cannot fire"
          description: "Check the targets of Prometheus. Other hosts need a token with the scope read."
