# frozen_string_literal: true

require 'fileutils'
require 'securerandom'
require 'tmpdir'
require_relative '../grapevine'

module Grapevine
  # Throw-away daemons d0, d1, ... on loopback, which know each other in the overlay "test".
  # It runs GRAPEVINE_BINARY, or grapevine on the path.
  class TestGroup
    # Kills the daemon when its standard input ends, so that it does not outlive a crashed test.
    GUARD = 'exec 3<&0; (read -r _ <&3; kill -9 $$) >&- 2>&- & exec "$@"'
    START_SECONDS_MAX = 30

    # The state folders, for the option `state` of a client.
    attr_reader :states

    # With a block it yields the group, closes it, and returns the result of the block.
    def self.open(size = 1, &block) = Support.scoped(new(size), &block)

    def initialize(size = 1)
      @states = []
      @daemons = []
      @clients = []
      flags = ["--key=1:#{SecureRandom.urlsafe_base64(32)}", "--wait-for=#{size}",
               '--overlay=test', '--profile=fast', '--bind=127.0.0.1:0', '--http-bind=127.0.0.1:0']
      size.times { |index| flags << "--seed=#{start(index, flags)}" }
      states.each { |state| Client.open(state:) { |client| client.request(:get, '/v1/ready') } }
      is_started = true
    ensure
      close unless is_started
    end

    # A new client of one daemon. It is closed with the group.
    def client(index = 0, **options)
      Client.new(state: states.fetch(index), overlay: 'test', **options).tap { @clients << _1 }
    end

    # Ends one daemon as a crash would.
    def kill(index)
      input, waiter = @daemons.fetch(index)
      input.puts unless input.closed? # The child of a fork may have a copy of the pipe.
    rescue Errno::EPIPE
      nil # The daemon and its guard have ended.
    ensure
      input&.close
      waiter&.join
    end

    def close(error = nil)
      @clients.each { |client| client.close(error) }
      @daemons.each_index { |index| kill(index) }
      FileUtils.rm_rf(states)
    end

    private

    # Returns its address.
    def start(index, flags)
      states << (state = Dir.mktmpdir('gv'))
      File.write("#{state}/config.toml", "name = 'd#{index}'\n")
      command = [ENV.fetch('GRAPEVINE_BINARY', 'grapevine'), 'agent', "--state=#{state}",
                 "--config=#{state}/config.toml", "--services=#{state}/services.d", *flags]
      output, input = IO.pipe
      id = spawn(ENV.slice('PATH'), 'sh', '-c', GUARD, 'sh', *command,
                 unsetenv_others: true, in: output, %i[out err] => "#{state}/log")
      @daemons << [input, Process.detach(id)]
      address_of(state, @daemons.last.last)
    ensure
      output&.close
    end

    def address_of(state, waiter)
      deadline = Support.now + START_SECONDS_MAX
      until File.exist?("#{state}/run.json")
        next unless waiter.join(0.01) || Support.now > deadline

        raise Error, "the daemon did not start (GRAPEVINE_BINARY): #{File.read("#{state}/log")}"
      end
      JSON.parse(File.read("#{state}/run.json")).dig('overlays', 'test')
    end
  end
end
