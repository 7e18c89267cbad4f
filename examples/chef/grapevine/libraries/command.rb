require 'json'
require 'open3'

# The commands of the recipe. Chef's `execute` either shows its input or hides its errors. Here a
# failure raises what the program has printed as its error, which contains no key or invitation.
module GrapevineCommand
  # The exit codes of `reload` if no daemon answers.
  NO_RELOAD_CODES = [3, 5].freeze
  # The conditions that a refused configuration leaves.
  REFUSALS = %w[reload_failed overlay_failed].freeze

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

  # Returns a function that puts the file back as it is now. The copy has keys, so it stays in memory.
  def remember(path)
    content = File.binread(path) if File.exist?(path)
    -> { content ? File.binwrite(path, content) : File.delete(path) }
  end

  # Restarts the daemon only if none answers, or for a setting such as dns.bind. A restart with a
  # refused file would take the host out of its overlay, so `restore` is called instead.
  def apply_configuration(restore = nil)
    output, reason, status = Open3.capture3('grapevine', 'reload', '--json')
    unless NO_RELOAD_CODES.include?(status.exitstatus)
      give_up(reason, restore) if !status.success? && (output.empty? || refused?)
      return if JSON.parse(output).fetch('keys_needing_restart').empty?
    end

    restart(restore)
  end

  # Only a start shows that a new port of the API is taken. The daemon must not stay down for that.
  def restart(restore)
    errors, status = Open3.capture2e('systemctl', 'restart', 'grapevine')
    return if status.success?

    message = "The daemon has not restarted:\n#{errors}"
    raise message unless restore

    restore.call
    Open3.capture2e('systemctl', 'reset-failed', 'grapevine')
    errors, status = Open3.capture2e('systemctl', 'restart', 'grapevine')
    message += 'The previous file is back.'
    raise status.success? ? message : "#{message} Its start has failed too:\n#{errors}"
  end

  # A reload also fails for a bad service file, which the recipe corrects later.
  def refused?
    output, _, status = Open3.capture3('grapevine', 'info', '--json')
    !status.success? ||
      JSON.parse(output).fetch('conditions').any? { |each| REFUSALS.include?(each['name']) }
  end

  # The daemon may have applied a part of the refused file, so it reads the previous one again.
  def give_up(reason, restore)
    message = "The daemon has refused the configuration:\n#{reason}"
    raise message unless restore

    restore.call
    _, errors, status = Open3.capture3('grapevine', 'reload')
    message += 'The previous file is back.'
    raise status.success? ? message : "#{message} Its reload has failed too:\n#{errors}"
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
