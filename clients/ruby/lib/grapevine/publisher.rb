# frozen_string_literal: true

module Grapevine
  # Publishes many events in order, from a buffer of 1 MiB. Threads can share it.
  class Publisher
    include Support::Opaque

    TOPIC_BYTES_MAX = 128
    PAYLOAD_BYTES_MAX = 1 << 20

    def initialize(session)
      @session = session
      @is_closed = false
      start_afresh
    end

    # Appends the event to the buffer, and waits while that is full.
    def publish(topic, payload = '')
      entry = checked_entry(topic.to_s, payload)
      @lock.synchronize do
        @changed.wait(@lock) until @is_closed || @outbox.fits?(entry)
        raise Closed, 'the publisher is closed' if @is_closed

        @thread ||= Support.thread('grapevine publisher') { run }
        @changed.broadcast if @outbox.empty?
        @outbox.add(entry)
      end
      self
    end

    # Waits for all earlier events. Raises PublishFailed with the failures since the last flush.
    def flush
      wait_for_answers
      failures = @lock.synchronize { @outbox.take_failures }
      failures.empty? ? self : raise(PublishFailed, failures)
    end

    # Refuses further events, and flushes. It does not replace the exception that it is given.
    def close(error = nil)
      finish
      wait_for_answers
      @session.remove_publisher(self)
      error ? self : flush
    end

    def closed? = @is_closed
    def finish = update { @is_closed = true } # :nodoc:

    def wait_for_answers # :nodoc:
      @lock.synchronize do
        count = @outbox.added_count
        @changed.wait(@lock) until @done_count >= count
      end
      @session.http.flush_log if @outbox.failures?
    end

    # The child of a fork leaves the buffered events to its parent.
    def start_afresh # :nodoc:
      @lock = Mutex.new
      @changed = ConditionVariable.new
      @outbox = Outbox.new
      @done_count = 0
      @thread = nil
    end

    private

    def update = @lock.synchronize { yield.tap { @changed.broadcast } }

    def checked_entry(topic, payload)
      raise ArgumentError, 'the payload must be a String' unless payload.is_a?(String)
      if topic.bytesize > TOPIC_BYTES_MAX
        raise ArgumentError, 'the topic has more than 128 bytes; shorten it'
      end
      if payload.bytesize > PAYLOAD_BYTES_MAX
        raise ArgumentError, 'the payload has more than 1 MiB; split it'
      end

      Batch.entry(topic, payload)
    end

    def run
      sender = Sender.new(@session) { |failure| report(failure) }
      until (entries = next_batch).empty?
        failure = sender.deliver(@done_count, entries)
        give_up(failure) if failure
        update { @done_count = @outbox.taken_count }
      end
    end

    def next_batch
      update do
        @changed.wait(@lock) while @outbox.empty? && !@is_closed
        @outbox.take
      end
    end

    # Fails all later events too, as not sent.
    def give_up(failure)
      update { @outbox.take_all }
      last = @outbox.taken_count - 1
      error = failure.sent? ? Unavailable.new(failure.error.message) : failure.error
      report(PublishFailure.new(first: failure.last + 1, last:, error:)) if last > failure.last
    end

    def report(failure)
      @session.http.log(failure.to_s)
      @lock.synchronize { @outbox.add_failure(failure) }
    end
  end
end
