# Where docs/tutorial/pipeline.md puts the packages. Any URL works.
default['grapevine']['package'] = 'file:///srv/chef/grapevine.deb'
default['pipeline']['package'] = 'file:///srv/chef/pipeline.deb'
