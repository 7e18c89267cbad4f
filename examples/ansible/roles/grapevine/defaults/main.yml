# docs/guide/configuration-management.md explains these. The first three are required.
grapevine_package: ""
grapevine_key: ""
grapevine_seeds: []
grapevine_overlay: prod
grapevine_settings: |
  [http]
  socket_group = "grapevine"
grapevine_services: {}
grapevine_members_min: 2
grapevine_join_seconds: 60
