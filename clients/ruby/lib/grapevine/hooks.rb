# frozen_string_literal: true

module Grapevine
  # What happens at a fork, and at the end of the process.
  #
  # A child inherits sockets, but no threads. If it used a socket, it could read an answer that is
  # meant for another process. If it only kept one open, the daemon would not notice the end of the
  # parent. So the child closes its copies at once, and connects when it first needs the daemon.
  # Nothing here takes a lock at a fork, because handlers of signals may fork and must not lock.
  module Hooks
    SESSIONS = ObjectSpace::WeakMap.new
    SOCKETS = ObjectSpace::WeakMap.new

    # Ruby calls `_fork` for every kind of fork, except for `Process.daemon`.
    module Forks
      def _fork = super.tap { |child| Hooks.reset_in_child if child.zero? }
      def daemon(...) = super.tap { Hooks.reset_in_child }
    end
    Process.singleton_class.prepend(Forks)

    def self.reset_in_child
      SOCKETS.each_key(&:close_copy)
      SESSIONS.each_key(&:reset_in_child)
    end

    # Can be called again, for programs that do their work in a later `at_exit`, as tests do.
    def self.deregister_at_exit
      @deregister_at_exit ||= at_exit do
        error = $! # rubocop:disable Style/SpecialGlobalVars
        @deregister_at_exit = nil
        SESSIONS.keys.reverse.map { |session| session.begin_exit(error) }.each(&:call)
      end
    end
    deregister_at_exit
  end

  # A socket that the child of a fork closes.
  class PrivateSocket < Socket
    def initialize(family)
      Hooks::SOCKETS[self] = self # Before it has a descriptor, as another thread may fork.
      super(family, :STREAM)
    end

    # Ends the connection, and wakes the threads that wait for it.
    def cut
      shutdown
    rescue IOError, SystemCallError
      nil # It has ended already.
    end

    def close_copy
      close
    rescue IOError
      nil # It had no descriptor yet.
    end
  end
end
