- hosts: localhost
  gather_facts: false
  tasks:
    - name: service_with_check
      community.general.consul:
        service_name: cache
        service_port: 8081
        http: http://localhost:8081/
        interval: 1s

    - name: check_of_service
      community.general.consul_agent_check:
        id: cache-port
        name: The port of the cache
        service_id: cache
        tcp: localhost:8081
        interval: 1s
        notes: Ask the shop team

    - name: check_of_node
      community.general.consul_agent_check:
        id: uplink
        name: The uplink
        http: http://localhost:8081/
        interval: 1s
