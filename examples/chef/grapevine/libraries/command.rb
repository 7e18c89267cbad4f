require 'json'
require 'open3'

# The commands of the recipe. Chef's `execute` either shows its input or hides its errors. Here a
# failure raises what the program has printed as its error, which contains no key or invitation.
module GrapevineCommand
  module_function

  def run(*arguments, input: '')
    output, errors, status = Open3.capture3('grapevine', *arguments, stdin_data: input)
    raise "grapevine #{arguments.first} has failed:\n#{errors}" unless status.success?

    output
  end

  # Without the service files, because the recipe corrects a bad one later.
  def check_configuration(path)
    run('agent', '--check', '--config', path, '--services', '/nonexistent')
    true
  end

  # Restarts the daemon only if a reload fails, or cannot apply a setting such as dns.bind.
  def apply_configuration
    output, _, status = Open3.capture3('grapevine', 'reload', '--json')
    return if status.success? && JSON.parse(output).fetch('keys_needing_restart').empty?

    errors, status = Open3.capture2e('systemctl', 'restart', 'grapevine')
    raise "The daemon has not restarted:\n#{errors}" unless status.success?
  end

  # Yields each warning, and returns whether the templates and handlers are valid.
  def check_render(&show)
    _, errors, status = Open3.capture3('grapevine', 'render', '--check')
    errors.lines(chomp: true).grep(/^warning: /).each(&show)
    status.success?
  end

  # systemd does not start the renderer if a folder is missing. Returns nil if all are there.
  def folder_error(folders)
    bad = folders.find { |path| !path.start_with?('/') || !File.directory?(path) }
    bad && "#{bad} is not the absolute path of a folder on this host. Correct the attribute " \
           'grapevine.render_folders, or create the folder before this recipe runs.'
  end

  # A host that has retired answers with another error, and stays out.
  def must_join?(overlay)
    output, _, status = Open3.capture3('grapevine', 'admission', '--overlay', overlay, '--json')
    return status.exitstatus == 4 unless status.success?

    standing = JSON.parse(output)
    !standing['refusal'].to_s.empty? || (standing['mode'] == 'off' && standing['hosts'].length < 2)
  end

  def join(invitation, seconds)
    run('join', '-', '--timeout', "#{seconds}s", input: invitation)
  end

  # Returns whether that has changed anything.
  def enable_dns
    JSON.parse(run('dns', 'enable', '--json')).fetch('is_changed')
  end
end
