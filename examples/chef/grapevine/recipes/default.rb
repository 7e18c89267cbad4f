# With --why-run, Chef still runs `verify` and the guards, although it has installed nothing.
is_preview = Chef::Config[:why_run] && !::File.exist?('/usr/bin/grapevine')
wanted = node['grapevine']
raise 'Set the attribute grapevine.package.' if wanted['package'].empty?

# Not an attribute: the Chef server stores those unencrypted, and other nodes can search them.
secrets = data_bag_item('grapevine', wanted['overlay'])
overlay_key = secrets['key']
invitation = secrets['invitation']
unless invitation || overlay_key
  raise "Add 'invitation' to the item #{wanted['overlay']} of the data bag grapevine."
end
raise 'Set the attribute grapevine.seeds.' if !invitation && wanted['seeds'].empty?

# A resource, because an earlier one can create a folder. With the guard, it reports no change.
ruby_block "check the renderer's folders" do
  block { raise GrapevineCommand.folder_error(wanted['render_folders']) }
  only_if { !wanted['render'].empty? && !GrapevineCommand.folder_error(wanted['render_folders']).nil? }
end

deb = '/var/cache/grapevine.deb'

remote_file deb do
  source wanted['package']
  mode '0644'
end

dpkg_package 'grapevine' do
  source deb
  options '--force-confold'
  action :upgrade
end

configuration = '/etc/grapevine/grapevine.toml'
restore = nil

template configuration do
  source 'grapevine.toml.erb'
  variables(settings: wanted['settings'], overlay: wanted['overlay'], key: overlay_key,
            seeds: wanted['seeds'].to_a, operators: wanted['operators'].to_a,
            admission: wanted['admission'], labels: wanted['labels'].to_hash)
  owner 'grapevine'
  group 'root'
  mode '0600'
  sensitive true
  backup false
  # Chef verifies after the package has brought its file, and before it replaces that file.
  verify do |path|
    restore = GrapevineCommand.remember(configuration)
    is_preview || GrapevineCommand.check_configuration(path)
  end
  notifies :run, 'ruby_block[apply the configuration]', :immediately
end

ruby_block 'apply the configuration' do
  block { GrapevineCommand.apply_configuration(restore) }
  action :nothing
end

service 'grapevine' do
  action %i[enable start]
end

ruby_block 'join with the invitation' do
  block { GrapevineCommand.join(invitation, wanted['join_seconds']) }
  only_if { invitation && (is_preview || GrapevineCommand.must_join?(wanted['overlay'])) }
end

# Only the command knows whether there is something to change, so the guard runs it. Chef also
# evaluates guards with --why-run.
ruby_block 'let programs find services by name' do
  block { Chef::Log.info('grapevine dns enable has set up the resolver') }
  only_if { wanted['dns'] && !Chef::Config[:why_run] && GrapevineCommand.enable_dns }
end

wanted['services'].each do |id, definition|
  file "/etc/grapevine/services.d/#{id}.toml" do
    content definition.to_s
    owner 'grapevine'
    group 'root'
    mode '0600'
    sensitive true # A health check can contain a password.
    backup false
    action definition.to_s.empty? ? :delete : :create
    notifies :run, 'execute[grapevine reload]'
  end
end

# Not through systemd, which would leave the reason of a failure in the journal.
execute 'grapevine reload' do
  action :nothing
end

# Fails each run while a file is bad. With the guard, a good run reports no change.
execute 'grapevine agent --check' do
  not_if { is_preview }
  not_if 'grapevine agent --check'
end

has_joined = lambda do
  alive = shell_out('grapevine', 'members', '--overlay', wanted['overlay'],
                    '--status', 'alive', '--json')
  !alive.error? && JSON.parse(alive.stdout)['members'].length >= wanted['members_min']
end

ruby_block 'wait until the host has joined' do
  block { raise 'The host has not joined: see `grapevine status`.' unless has_joined.call }
  not_if { is_preview || has_joined.call }
  retries wanted['join_seconds']
  retry_delay 1
end

# Only now, so that no template sees a host that is alone.
include_recipe 'grapevine::render' unless wanted['render'].empty? || is_preview
