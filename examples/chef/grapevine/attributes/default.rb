# docs/guide/configuration-management.md explains these. The first two are required.
default['grapevine']['package'] = ''
default['grapevine']['seeds'] = []
default['grapevine']['overlay'] = 'prod'
default['grapevine']['settings'] = <<~TOML
  [http]
  socket_group = "grapevine"
TOML
default['grapevine']['services'] = {}
default['grapevine']['members_min'] = 2
default['grapevine']['join_seconds'] = 60
