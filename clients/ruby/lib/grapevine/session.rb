# frozen_string_literal: true

module Grapevine
  # The one stream of a client. A thread reads it, and restores its parts after each failure.
  class Session
    include Support::Opaque

    SILENCE_SECONDS_MAX = 45 # Three heartbeats.
    LINE_BYTES_MAX = 64 << 20
    JOIN_SECONDS_MAX = 1 # Only a resolver or a logger that blocks can take that long.

    attr_reader :http, :id # The id is nil while there is no stream.

    def initialize(http)
      @http = http
      @parts = {} # By name. Replaced, never changed, so that readers need no lock.
      @part_count = 0
      start_afresh
      Hooks::SESSIONS[self] = self
    end

    def reset_in_child
      http.start_afresh
      start_afresh
      @parts = @parts.select { |_, part| part.continue_in_child }
    end

    # Starts the thread if this process has none, and does not wait for the daemon.
    def resume
      @thread || update { @thread ||= Support.thread('grapevine') { run } unless http.closed? }
    end

    # Waits for the first attempt to open the stream.
    def start
      resume
      failure = wait(nil) { @state }
      raise failure.dup if failure.is_a?(Refused) && [400, 401, 403].include?(failure.status)
    end

    def ready(timeout)
      start
      wait(timeout) { @state == :ready } or raise Unavailable, "not connected: #{@state}"
    end

    def waiting_parts? = @has_waiting_parts

    def add(part)
      start
      Hooks.deregister_at_exit
      changing do
        http.check_open
        @parts = @parts.merge((@part_count += 1).to_s => part)
        attach(part)
        @has_waiting_parts = id.nil? # Added while the daemon is away.
      end
      part
    end

    # Puts the part if the daemon lacks it. Raises a refusal, which ends the part.
    def attach(part)
      changing do
        next unless id && (name = @parts.key(part)) && (body = part.claim(id))

        part.accept(http.once('PUT', "sessions/#{id}/#{part.route}/#{name}", body))
      rescue Error => e
        next drop(e) unless e.is_a?(Refused) && e.status < 500 && ![401, 404, 429].member?(e.status)

        @parts = @parts.except(name)
        part.finish(e)
        raise
      end
    end

    # Returns whether there is a stream afterwards. `error` has ended the application's work.
    def remove(part, error = nil)
      changing do
        part.finish(Closed.new('it is closed'))
        name = @parts.key(part)
        @parts = @parts.except(name)
        delete(name, part.is_a?(Registration) && Support.failure_of(error)) if name && id
        !id.nil?
      end
    end

    def deregister_all(error) = @parts.values.grep(Registration) { |part| remove(part, error) }

    def close(error)
      changing do
        @parts.each_value { |part| remove(part, error) }
        http.close
        drop(Closed.new('the client is closed'))
      end
      @thread&.join(JOIN_SECONDS_MAX) unless Thread.current == @thread
    end

    private

    def start_afresh
      @changing = Monitor.new # Guards the id, the stream and changes of the parts.
      @mutex = Mutex.new # Guards the thread, and the state: nil, :ready or the last failure.
      @changed = ConditionVariable.new
      @id = @stream = @thread = @state = nil
    end

    # Keeps the requests about parts in order. Interrupts, such as that of Timeout, have to wait:
    # afterwards nobody would know whether the daemon has the part.
    def changing(&block)
      @changing.synchronize { Thread.handle_interrupt(Object => :never, &block) }
    end

    def update = @mutex.synchronize { yield.tap { @changed.broadcast } }

    def wait(timeout)
      @mutex.synchronize { Support.wait(@changed, @mutex, timeout) { http.check_open || yield } }
    end

    def delete(name, failure)
      query = "?failure=#{Support.escape(failure)}" if failure
      http.once('DELETE', "sessions/#{id}/parts/#{name}#{query}")
    rescue Error => e
      # An older daemon does not know the key. The end of the stream also ends the part.
      failure && e.is_a?(Refused) && e.status == 400 ? delete(name, nil) : drop(e)
    end

    def drop(failure)
      changing do
        @stream&.cut
        @id = @stream = nil
        is_new = failure.to_s != @state.to_s
        update { @state = failure }
        http.log("#{failure.message} (trying again)") if is_new && !http.closed?
      end
    end

    def run
      @failures = 0
      until http.closed?
        follow
        http.pause(Support.pause_after(@failures))
        @failures += 1
      end
    end

    # Reads one stream to its end.
    def follow
      http.reset
      http.exchange('POST', 'sessions') do |connection|
        each_line(connection) do |line|
          dispatch(JSON.parse(line.byteslice(6..)), connection) if line.start_with?('data: ')
        end
        raise EOFError, 'the connection was lost'
      end
    rescue StandardError => e
      drop(e)
    end

    # A last line without its end was cut, and will come again.
    def each_line(connection)
      line = String.new
      connection.read_body do |bytes|
        bytes.each_line do |piece|
          raise IOError, 'an item is too long' if (line << piece).bytesize > LINE_BYTES_MAX
          next unless piece.end_with?("\n")

          yield line
          line = String.new
        end
        connection.deadline = Support.now + SILENCE_SECONDS_MAX
      end
    end

    def dispatch(item, connection)
      case item['type']
      when 'session' then restore(item['id'], connection)
      when 'ended' then raise Unavailable, "the daemon has ended the stream: #{item['reason']}"
      else @parts[item['subscription']]&.deliver(item)
      end
    end

    def restore(id, stream)
      changing do
        @id = id
        @stream = stream
        @parts.each_value do |part|
          attach(part)
        rescue Refused => e
          http.log("one of the #{part.route} has ended: #{e.message}")
        end
        next unless @id

        @has_waiting_parts = false
        @failures = 0
        update { @state = :ready }
      end
    end
  end
end
