# docs/guide/configuration-management.md explains these. The first is required.
default['grapevine']['package'] = ''
default['grapevine']['dns'] = false
default['grapevine']['overlay'] = 'prod'
default['grapevine']['settings'] = <<~TOML
  [http]
  socket_group = "grapevine"
TOML
default['grapevine']['labels'] = {}
default['grapevine']['services'] = {}
default['grapevine']['render'] = {}
default['grapevine']['render_folders'] = []
default['grapevine']['members_min'] = 2
default['grapevine']['join_seconds'] = 60
# With a key in the data bag, these write the whole overlay into the configuration.
default['grapevine']['seeds'] = []
default['grapevine']['operators'] = []
default['grapevine']['admission'] = false
