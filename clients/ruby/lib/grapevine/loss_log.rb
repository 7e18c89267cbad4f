# frozen_string_literal: true

module Grapevine
  # Reports the gaps of one subscription, with a limit on the rate of its lines.
  class LossLog
    # All libraries have this value: see "Losses" in clients/conformance/README.md.
    LINE_INTERVAL_SECONDS = 10

    def initialize(http, topics)
      @http = http
      @topics = topics.empty? ? '>' : topics.join(', ')
      @lock = Monitor.new
      @flushed = @lock.new_cond
      @count = 0 # Lost events that no line has reported yet.
      @next_line_at = Support.now
    end

    def add(count)
      @lock.synchronize do
        has_timer = @count.positive?
        @count += count
        next if has_timer

        Support.now < @next_line_at ? Support.thread('grapevine losses') { flush_later } : flush
      end
    end

    def flush
      @lock.synchronize do
        next if @count.zero?

        @http.log_later(
          "the subscription to '#{@topics}' has lost #{@count} event(s), counted over all " \
          'topics: the program has read too slowly, or a daemon was stopped or cut off; ' \
          'read faster or raise retention_bytes, and read the present state again'
        )
        @count = 0
        @next_line_at = Support.deadline(LINE_INTERVAL_SECONDS)
        @flushed.broadcast
      end
    end

    private

    def flush_later
      @lock.synchronize { Support.wait(@flushed, @next_line_at) { @count.zero? } or flush }
    end
  end
end
