# frozen_string_literal: true

module Grapevine
  # Passes warnings to the application's logger. A logger may publish, and then waits for the
  # threads of the library. So these threads leave their lines to a thread that only logs.
  class Log
    LINES_MAX = 1024 # At the limit, one line says that further ones are dropped.
    FLUSH_SECONDS_MAX = 1 # The caller of `flush` may hold the logger's lock.

    def initialize(logger)
      @logger = logger
      @lock = Mutex.new
      @lines = []
      @thread = nil
    end

    def add(line) = Support.own_thread? ? add_later(line) : write(line)

    # For a caller that holds a lock.
    def add_later(line)
      @lock.synchronize do
        line = 'the logger is too slow, so lines are dropped' if @lines.size == LINES_MAX
        @lines << line if @lines.size <= LINES_MAX
        @thread ||= Support.thread('grapevine log') { write_all }
      end
    end

    def flush
      @thread&.join(FLUSH_SECONDS_MAX) unless Thread.current == @thread
    end

    private

    def write_all
      while (line = @lock.synchronize { @lines.shift || (@thread = nil) })
        write(line)
      end
    end

    def write(line)
      @logger ? @logger.warn("grapevine: #{line}") : warn("grapevine: #{line}")
    rescue StandardError => e
      warn("grapevine: #{line} (the logger has raised #{e.class})") if @logger
    end
  end
end
