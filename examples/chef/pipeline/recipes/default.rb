# What all roles share. It names no other host.
roles = %w[zookeeper kafka samza ingest]
own = node.run_state['pipeline_role']
raise "Use the recipe pipeline::ROLE, with one of: #{roles.join(', ')}." unless own
if run_context.loaded_recipe?('grapevine')
  raise 'recipe[grapevine] would miss the role: put the recipe of pipeline before it.'
end

PipelineSettings.check(node['grapevine']['settings'])

apt_update 'for Java' do
  action :update
  not_if { ::File.exist?('/usr/bin/java') }
end

package %w[default-jre-headless python3]

remote_file '/var/cache/pipeline.deb' do
  source node['pipeline']['package']
  mode '0644'
  backup false
end

dpkg_package 'grapevine-pipeline' do
  source '/var/cache/pipeline.deb'
  action :upgrade
end

# A host that was a ZooKeeper first gives up its vote.
execute '/opt/pipeline/host/resign' do
  not_if { own == 'zookeeper' }
  only_if 'systemctl is-enabled --quiet pipeline-zookeeper'
end

# Before the new label, which restarts the other brokers: one must first take over the partitions.
(roles - [own]).each do |role|
  service "pipeline-#{role}" do
    action %i[disable stop]
  end
end

node.default['grapevine']['labels']['role'] = own
node.default['grapevine']['render']['pipeline'] = "/opt/pipeline/render/#{own}.toml"
include_recipe 'grapevine'

service "pipeline-#{own}" do
  action %i[enable start]
end
