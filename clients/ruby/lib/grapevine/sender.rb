# frozen_string_literal: true

module Grapevine
  # The requests of a publisher. One thread uses it.
  class Sender
    BUSY_SECONDS_MAX = 60 # The daemon waits 30 for a slow member.

    # The block gets each PublishFailure.
    def initialize(session, &on_failure)
      @session = session
      @http = session.http
      @on_failure = on_failure
    end

    # Sends the entries, which have the numbers from `first` on. It stops at a failure that each
    # later request would have too, and returns that; otherwise nil.
    def deliver(first, entries)
      return unless (error = post('batches', Http::Binary.new(entries.join)))

      is_wrong = error.is_a?(Refused) && error.status < 500 && !general?(error)
      return deliver_singly(first, entries) if is_wrong

      report(first, first + entries.size - 1, error)
    end

    private

    def deliver_singly(first, entries)
      entries.each.with_index(first) do |entry, number|
        topic, payload = Batch.split(entry)
        error = post(Support.event_path(topic), Http::Binary.new(payload))
        general = error && report(number, number, error)
        return general if general
      end
      nil
    end

    # Returns an error, or nil.
    def post(path, body)
      busy_until = Support.deadline(BUSY_SECONDS_MAX)
      (0..).each do |failures|
        @deadline = @http.deadline
        @session.ready(@deadline) if @session.waiting_parts? # An earlier subscription must get it.
        @http.request('POST', path, body, deadline: @deadline, waits_if_busy: false)
        break
      rescue Refused => e
        break e unless e.status == 429 && e.retry_after < Support.left(busy_until)

        @http.pause([Support.pause_after(failures), e.retry_after].max)
      end
    rescue StandardError => e
      e
    end

    def report(first, last, error)
      failure = PublishFailure.new(first:, last:, error:).tap(&@on_failure)
      failure if general?(error)
    end

    def general?(error)
      case error
      when Refused then [401, 429, 503].include?(error.status)
      when Unavailable then !error.sent? || Support.now >= @deadline
      else error.is_a?(Closed)
      end
    end
  end
end
