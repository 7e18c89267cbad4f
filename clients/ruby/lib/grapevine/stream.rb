# frozen_string_literal: true

module Grapevine
  # The I/O of a Session. One thread reads the stream and opens it again after each failure.
  # Another sends the requests about parts in order.
  class Stream
    SILENCE_SECONDS_MAX = 45 # Then the stream counts as lost.

    def initialize(session)
      @session = session
      @http = session.http
      @failures = @fresh_seconds = 0
    end

    def run
      until @http.closed?
        follow
        @http.pause(Support.pause_after(@failures))
        @failures += 1
      end
    end

    private

    # Reads one stream to its end.
    def follow
      @writer = @writer_error = nil
      @http.reset
      @http.exchange('POST', 'sessions', for_session: true) do |connection|
        read_items(connection)
        raise EOFError, 'the connection was lost'
      end
    rescue StandardError => e
      @writer&.kill&.join
      @session.shared_parts.each(&:refused) if e.is_a?(Refused) && [401, 403].include?(e.status)
      @session.drop(@writer_error || e)
      @session.shared_parts.each(&:mark_followed) if @session.unreachable?
    end

    # A last item without its end was cut, and will come again.
    def read_items(connection)
      parser = ItemParser.new
      connection.read_body do |bytes|
        parser.consume(bytes) do |item|
          @session.fresh_until = Support.deadline(@fresh_seconds)
          dispatch(item, connection) if item
        end
        connection.deadline = Support.deadline(SILENCE_SECONDS_MAX)
      end
    end

    def dispatch(item, connection)
      case item['type']
      when 'session'
        @fresh_seconds = 3 * item.fetch('heartbeat_ms') / 1000.0
        @session.restore(item['id'])
        @writer = Support.thread('grapevine parts') { write(connection) }
      when 'ended' then raise Unavailable, "the daemon has ended the stream: #{item['reason']}"
      else @session.part_named(item['subscription'])&.deliver(item)
      end
    end

    def write(connection)
      loop do
        part = @session.next_due { @failures = 0 }
        put(part)
        delete(part) if part.closed? && @session.has?(part)
      end
    rescue StandardError => e
      @writer_error = e
      connection.cut
    end

    def put(part)
      return unless (body = part.claim)

      query = '?batches=1' if part.is_a?(Subscription)
      answer = request('PUT', "#{part.route}/#{part.link.name}#{query}", body)
    rescue Refused => e
      raise if e.status >= 500 || ([401, 404, 429].include?(e.status) && e.field != 'path')

      part.refused
      is_reported = @session.change do
        @session.end_part(part, e)
        @session.forget(part)
        part.link.callers.any?
      end
      @http.log("one of the #{part.route} has ended: #{e.message}") unless is_reported
    ensure
      part.accept(answer)
    end

    def delete(part)
      query = "?failure=#{Support.escape(part.link.failure)}" if part.link.failure
      request('DELETE', "parts/#{part.link.name}#{query}")
      @session.change do
        part.link.is_deleted = true
        @session.forget(part)
      end
    end

    # A short timeout of the client must not end the stream, and crash its instances.
    def request(method, path, body = nil)
      deadline = Support.deadline([@http.timeout, SILENCE_SECONDS_MAX].max)
      @http.once(method, "sessions/#{@session.id}/#{path}", body, deadline:, for_session: true)
    end
  end
end
