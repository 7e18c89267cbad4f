# frozen_string_literal: true

module Grapevine
  # The unsent events and the failures of a publisher. It has no lock, and does no I/O.
  class Outbox
    BYTES_MAX = 1 << 20 # At the limit, the caller waits.
    BATCH_BYTES_MAX = 128 << 10 # At these limits of the daemon, the next batch begins.
    BATCH_EVENTS_MAX = 1024
    FAILURES_MAX = 1024 # At the limit, the last range grows, and its outcome is unknown.

    attr_reader :taken_count

    def initialize
      @entries = []
      @failures = []
      @bytes = @taken_count = 0
    end

    def empty? = @entries.empty?
    def failures? = @failures.any?
    def fits?(entry) = @bytes + entry.bytesize <= BYTES_MAX || empty?
    def added_count = @taken_count + @entries.size

    def add(entry)
      @entries << entry
      @bytes += entry.bytesize
    end

    # The entries of the next batch.
    def take
      bytes = 0
      count = @entries.first(BATCH_EVENTS_MAX).index do |entry|
        bytes += entry.bytesize
        bytes > BATCH_BYTES_MAX
      end
      shift([count || BATCH_EVENTS_MAX, 1].max)
    end

    def take_all = shift(@entries.size)
    def take_failures = @failures.slice!(0..)

    def add_failure(failure)
      old = @failures.last
      if old && old.last + 1 == failure.first && kind(old) == kind(failure)
        error = old.error
      elsif @failures.size == FAILURES_MAX
        error = Unavailable.new('too many failures to list; flush more often', sent: true)
      else
        return @failures << failure
      end
      @failures[-1] = PublishFailure.new(first: old.first, last: failure.last, error:)
    end

    private

    def shift(count)
      @entries.shift(count).tap do |taken|
        @taken_count += taken.size
        @bytes -= taken.sum(&:bytesize)
      end
    end

    def kind(failure)
      error = failure.error
      error.is_a?(Refused) ? [error.status, error.field] : [error.class, failure.sent?]
    end
  end
end
