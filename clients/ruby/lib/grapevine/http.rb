# frozen_string_literal: true

module Grapevine
  # Sends requests to the daemon, and has the rules for repeating them.
  class Http
    include Support::Opaque

    IDLE_CONNECTIONS_MAX = 8
    ANSWER_SECONDS = 0.1 # A repetition with less time would only make its outcome unknown.
    UNKNOWN_OUTCOME = 504 # The daemon does not know whether it has made the change.

    Binary = Struct.new(:bytes) # A body that is not sent as JSON.

    # A trap, Timeout or Thread#raise can raise any error in a call, also one of this library. So
    # from the first written byte on, only the attempt's own `error` allows a repetition.
    Attempt = Struct.new(:has_begun, :error)

    attr_reader :timeout

    def initialize(timeout: 30, logger: nil, **options)
      raise ArgumentError, 'the timeout must be above 0 seconds' unless timeout.positive?

      @timeout = timeout
      @logger = logger
      @discovery = Discovery.new(**options)
      @overlay = @discovery.overlay
      @logged = Set.new
      start_afresh
    end

    # Forgets all connections without touching them.
    def start_afresh
      @lock = Monitor.new
      @closing = @lock.new_cond
      @log = Log.new(@logger)
      @idle = []
      @busy = {} # By connection: whether the session uses it.
    end

    def deadline = Support.deadline(timeout)
    def identity = @discovery.identity

    # Repeats the request until the deadline, while that cannot repeat its effect. A block turns
    # the bytes of a good answer into the result, in the place of JSON.
    def request(method, path, body = nil, deadline: self.deadline, waits_if_busy: true, &decode)
      has_new_token = false
      (0..).each do |failures|
        attempt = Attempt.new
        return once(method, path, body, deadline:, attempt:, &decode)
      rescue Unavailable, Refused => e
        raise if attempt.has_begun && !e.equal?(attempt.error)

        status = e.status if e.is_a?(Refused)
        raise Unavailable.new(e.message, sent: true) if status == UNKNOWN_OUTCOME
        raise if status == 429 && !waits_if_busy

        reset if status.nil? || status == 401
        raise unless repeatable?(e, method) || (status == 401 && !has_new_token)

        has_new_token ||= status == 401
        seconds = [Support.pause_after(failures), status == 429 ? e.retry_after : 0].max
        raise if Support.now + seconds + ANSWER_SECONDS > deadline

        pause(seconds)
      end
    end

    # It raises each status as Refused, also UNKNOWN_OUTCOME.
    def once(method, path, body = nil, **options)
      exchange(method, path, body, **options) do |connection|
        block_given? ? yield(bytes_of(connection)) : content_of(connection)
      end
    end

    # Yields the connection after the head of a good answer. The block must read the body.
    def exchange(method, path, body = nil, deadline: self.deadline, for_session: false,
                 attempt: Attempt.new)
      content, media_type = encode(body)
      path = "#{overlay_path(deadline)}/#{path}" unless path.start_with?('/')
      connection = check_out(for_session)
      connection.deadline = deadline
      connection.open(@discovery) unless connection.open?
      attempt.has_begun = true
      status = connection.request(method, path, content, media_type)
      result = status < 300 ? yield(connection) : refusal_of(status, connection)
      is_complete = true
      status < 300 ? result : raise(attempt.error = result)
    rescue *Connection::ERRORS, JSON::ParserError => e
      sent = connection&.sent?
      check_open unless sent
      reason = "no answer from the daemon: #{e.message[0, 200]}"
      raise(attempt.error = Unavailable.new(reason, sent: sent == true))
    ensure
      check_in(connection, is_complete) if connection
    end

    # Makes the next request look for the daemon and the token again.
    def reset
      @lock.synchronize do
        @endpoint = nil
        @idle.pop.close until @idle.empty?
      end
    end

    # Also ends the requests of other threads, except for the session, which deletes its parts.
    def close
      @lock.synchronize do
        @closed = true
        @busy.each { |connection, for_session| connection.cut unless for_session }
        @closing.broadcast
      end
    end

    # Follows `close`, and ends the session's connections too.
    def shut_down
      @lock.synchronize do
        @is_shut_down = true
        @busy.each_key(&:cut)
      end
      reset
    end

    def closed? = @closed
    def check_open = closed? && raise(Closed, 'the client is closed')

    def pause(seconds)
      @lock.synchronize { Support.wait(@closing, Support.deadline(seconds)) { @closed } }
    end

    def log(message) = @log.add(message)
    def log_later(message) = @log.add_later(message)
    def flush_log = @log.flush
    def log_once(subject, message) = @logged.add?(subject) && log(message)

    private

    def encode(body)
      return [body.bytes, 'application/octet-stream'] if body.is_a?(Binary)

      [body.nil? ? '' : Support.json(body), 'application/json']
    end

    def repeatable?(error, method)
      return [429, 503].include?(error.status) if error.is_a?(Refused)

      method == 'GET' || !error.sent?
    end

    def check_out(for_session)
      @lock.synchronize do
        check_open if @is_shut_down || !for_session
        @idle.pop.close until @idle.empty? || @idle.last.reusable?
        connection = @idle.pop || Connection.new(@endpoint ||= @discovery.find)
        @busy[connection] = for_session
        connection
      end
    end

    # After an interrupt, such as that of Timeout, the rest of the answer may still arrive.
    def check_in(connection, is_complete)
      @lock.synchronize do
        @busy.delete(connection)
        is_wanted = connection.endpoint.equal?(@endpoint) && @idle.size < IDLE_CONNECTIONS_MAX
        is_complete && is_wanted ? @idle << connection : connection.close
      end
    end

    def bytes_of(connection)
      content = nil
      connection.read_body { |bytes| content = content ? content << bytes : bytes }
      content || String.new
    end

    def content_of(connection)
      content = bytes_of(connection)
      return if content.empty?

      is_json = connection.header('content-type')&.match?(%r{[/+]json})
      is_json ? JSON.parse(content, max_nesting: false) : Support.text(content)
    end

    def refusal_of(status, connection)
      problem = Hash.try_convert(content_of(connection)) || {}
      Refused.new(status, problem, connection.header('retry-after').to_i)
    end

    def overlay_path(deadline)
      "/v1/overlays/#{Support.escape(@overlay ||= only_overlay(deadline))}"
    end

    def only_overlay(deadline)
      names = once('GET', '/v1/overlays', deadline:)['overlays'].map { |overlay| overlay['name'] }
      raise Unavailable, 'the daemon has no overlay; create or join one' if names.empty?
      return names.first if names.one?

      raise Refused.new(400, { 'detail' => "the daemon has the overlays #{names.join(', ')}",
                               'cure' => 'name one in the option overlay, or in GRAPEVINE_OVERLAY',
                               'field' => 'overlay' })
    rescue Unavailable, Refused => e
      raise if e.is_a?(Refused) && e.status != UNKNOWN_OUTCOME

      raise Unavailable, e.message # The caller's own request was not sent.
    end
  end
end
