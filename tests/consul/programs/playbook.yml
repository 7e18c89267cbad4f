# Only tasks that can report "no change" with Consul: the modules always register a check again
# if it has an address or a TTL, because Consul does not show these.
- hosts: localhost
  gather_facts: false
  tasks:
    - name: service
      community.general.consul:
        service_name: web
        service_port: "{{ port }}"
        tags: [v2, blue]
        state: "{{ state }}"

    - name: key
      community.general.consul_kv:
        key: web/port
        value: "{{ port }}"
        flags: "42"
        state: "{{ state }}"

    - name: agent_service
      community.general.consul_agent_service:
        id: db-1
        name: db
        address: 192.0.2.1
        service_port: "{{ port }}"
        tags: [primary, eu]
        meta: {team: shop}
        enable_tag_override: true
        weights: {passing: 5, warning: 2}
        state: "{{ state }}"
