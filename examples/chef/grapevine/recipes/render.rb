# The default recipe includes this one if the host has templates or handlers.
wanted = node['grapevine']

directory '/etc/systemd/system/grapevine-render.service.d' do
  mode '0755'
end

execute 'apply the folders of grapevine-render' do
  command 'systemctl daemon-reload && systemctl try-restart grapevine-render'
  action :nothing
end

file '/etc/systemd/system/grapevine-render.service.d/folders.conf' do
  content "[Service]\n#{wanted['render_folders'].map { |path| "ReadWritePaths=\"#{path}\"\n" }.join}"
  mode '0644'
  notifies :run, 'execute[apply the folders of grapevine-render]', :immediately
end

wanted['render'].each do |id, definition|
  text = definition.to_s
  file "/etc/grapevine/render.d/#{id}.toml" do
    # Lazily, because a package of this run can bring the file.
    content(lazy { text.start_with?('/') ? ::File.read(text) : text })
    owner 'root'
    group 'root'
    mode '0600'
    sensitive true # A template can contain a password.
    backup false
    action text.empty? ? :delete : :create
    notifies :run, 'execute[reload grapevine-render]'
  end
end

# Chef also runs this after a failure, so the good files apply beside a bad one.
execute 'reload grapevine-render' do
  command 'systemctl kill --kill-who=main --signal=HUP grapevine-render'
  only_if 'systemctl is-active --quiet grapevine-render'
  action :nothing
end

# Fails each run while a file is bad. With the guard, a good run reports no change.
execute 'grapevine render --check' do
  not_if { GrapevineCommand.check_render { |warning| Chef::Log.warn(warning) } }
end

service 'grapevine-render' do
  action %i[enable start]
end
