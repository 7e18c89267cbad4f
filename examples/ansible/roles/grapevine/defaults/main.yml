# docs/guide/configuration-management.md explains these. The first two are required.
grapevine_package: ""
grapevine_invitation: ""
grapevine_dns: false
grapevine_overlay: prod
grapevine_settings: |
  [http]
  socket_group = "grapevine"
grapevine_labels: {}
grapevine_services: {}
grapevine_render: {}
grapevine_render_folders: []
grapevine_members_min: 2
grapevine_join_seconds: 60
# In place of an invitation, these write the whole overlay into the configuration.
grapevine_key: ""
grapevine_seeds: []
grapevine_operators: []
grapevine_admission: false
