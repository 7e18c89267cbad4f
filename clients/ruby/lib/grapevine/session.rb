# frozen_string_literal: true

module Grapevine
  # The parts of a client, and what the daemon has to learn of them.
  #
  # Callers only change a part and wait for the threads of the Stream, so a deadline or an interrupt
  # can end their wait without harm. One lock guards the session and its parts. Nobody holds it
  # during I/O, which includes the log.
  class Session
    include Support::Opaque

    GRACE_SECONDS = 2 # A daemon that works answers within this time.
    JOIN_SECONDS_MAX = 1 # Only a resolver that blocks can take that long.

    # The id is nil while there is no stream. After `start_deadline`, no new part waits for the
    # first attempt to connect.
    attr_reader :http, :lock, :changed, :failure, :id, :start_deadline
    attr_accessor :fresh_until

    def initialize(http)
      @http = http
      @parts = {} # By name, also closed ones until they are deleted. Replaced, never changed.
      @shared = {} # Open lists, by their keys.
      @publishers = [] # Replaced, never changed.
      @part_count = @queued_count = 0
      start_afresh
      Hooks::SESSIONS[self] = self
    end

    def reset_in_child
      http.start_afresh
      @publishers.each(&:start_afresh)
      start_afresh
      @parts = @parts.select { |_, part| part.continue_in_child }
    end

    # Starts the thread if this process has none, and does not wait for the daemon.
    def resume
      @thread || change do
        @start_deadline ||= Support.deadline(GRACE_SECONDS)
        @thread ||= Support.thread('grapevine') { Stream.new(self).run } unless http.closed?
      end
    end

    # Interrupts, such as that of Timeout, must not leave half of a change. The block must not wait.
    def change
      lock.synchronize do
        Thread.handle_interrupt(Object => :never) { yield.tap { changed.broadcast } }
      end
    end

    def wait(deadline, &block) = lock.synchronize { Support.wait(changed, deadline, &block) }
    def trouble = failure&.message || 'the daemon does not answer'
    def shared_parts = lock.synchronize { @shared.values }
    def followed_keys = @parts.values.grep(FollowedKeys)
    def waiting_parts? = @has_waiting_parts
    def has?(part) = @parts.key?(part.link.name)
    def part_named(name) = @parts[name]

    # Whether the last attempt to connect has failed without a refusal.
    def unreachable? = @is_unreachable

    # Raises what waiting cannot cure.
    def check_access
      http.check_open
      raise failure.dup if failure.is_a?(Refused) && [400, 401, 403].include?(failure.status)
    end

    def ready(deadline)
      resume
      while (seen = wait(deadline) { check_access || id }) && flush(deadline)
        return if id == seen
      end
      raise Unavailable, "not connected: #{trouble}"
    end

    def add(part)
      deadline = http.deadline
      resume
      Hooks.deregister_at_exit
      reporting_to_caller(part) do
        insert(part)
        is_tried = wait([deadline, start_deadline].min) { check_access || id || failure }
        is_answered = is_tried && flush(deadline)
        change { @has_waiting_parts = true unless id && is_answered }
        log_delay unless is_answered
      end
      added = part
    ensure
      finish(part) unless added # The caller does not get it, and so cannot close it.
    end

    def add_publisher(publisher)
      Hooks.deregister_at_exit
      change do
        http.check_open
        @publishers += [publisher]
      end
      publisher
    end

    def remove_publisher(publisher) = change { @publishers -= [publisher] }

    # Needs the lock. Returns the open part with this key, or adds the result of the block.
    def share(key) = @shared[key] ||= yield.tap { |part| insert(part) }

    # Waits until the daemon has what the block changes in the part.
    def put_again(part)
      reporting_to_caller(part) do
        change do
          yield
          part.link.is_outdated = true
          enqueue(part)
        end
        flush(http.deadline) or log_delay
      end
    end

    # Raises a refusal of the part, which would otherwise be logged.
    def reporting_to_caller(part)
      lock.synchronize { part.link.callers << Thread.current }
      yield
      raise part.error.dup if part.error.is_a?(Refused)
    ensure
      lock.synchronize { part.link.callers.delete(Thread.current) }
    end

    # Has the part put or deleted, as its state requires. A new stream does so for all.
    def enqueue(part) = change { @due[part] ||= (@queued_count += 1) if id }

    # Does not wait. `error` has ended the application's work.
    def finish(part, error = nil)
      change do
        next unless has?(part)

        link = part.link
        link.failure = Support.failure_of(error) if part.is_a?(Registration) && !part.closed?
        end_part(part, Closed.new('it is closed'))
        link.drains.any? || (id && link.session_id == id) ? enqueue(part) : forget(part)
      end
    end

    def remove(part, error) = wait_for_deletions([part], finish_all([part], error))

    # Deregisters all instances. The result waits for that, and for the publishers.
    def begin_exit(error)
      parts = @parts.values.grep(Registration)
      deadline = finish_all(parts, error)
      lambda do
        wait_for_deletions(parts, deadline)
        @publishers.each(&:wait_for_answers)
        @parts.values.grep(Subscription).each(&:flush_losses)
        http.flush_log
      end
    end

    def close(error)
      @publishers.each(&:finish).each(&:wait_for_answers)
    ensure
      close_parts(error)
      http.flush_log
    end

    # The other public methods are for the Stream.

    def restore(id)
      change do
        http.check_open
        @id = id
        @failure = @is_unreachable = nil
        @parts.each_value { |part| enqueue(part) }
      end
    end

    # Counts the last part as done, yields if there is no other, and waits for the next.
    def next_due
      lock.synchronize do
        change { @sending = nil }
        if id && @due.empty?
          @has_waiting_parts = false
          yield
        end
        wait(nil) { @due.any? || http.check_open }
        part, @sending = @due.shift
        part
      end
    end

    def end_part(part, reason)
      @shared.delete_if { |_, shared| shared.equal?(part) }
      part.finish(reason)
    end

    def forget(part)
      @parts = @parts.except(part.link.name)
      @due.delete(part)
    end

    def drop(reason)
      is_new = reason.to_s != failure.to_s
      is_refusal = reason.is_a?(Refused) && reason.status != Http::UNKNOWN_OUTCOME
      change do
        @is_unreachable = !id && !is_refusal
        @id = @sending = nil
        @failure = reason
        @due.clear
        @parts = @parts.reject do |_, part|
          part.closed? && (http.closed? || part.link.drains.none?)
        end
        http.shut_down if http.closed?
      end
      http.log("#{reason.message} (trying again)") if is_new && !http.closed?
    end

    private

    def start_afresh
      @lock = Monitor.new
      @changed = @lock.new_cond
      @due = {} # A queue of parts without duplicates, with rising numbers.
      @sending = nil # The number that has left the queue and has no answer yet.
      @id = @thread = @failure = @is_unreachable = @start_deadline = nil
    end

    def close_parts(error)
      deadline = change do
        http.close
        finish_all(@parts.values, error).tap { drop(Closed.new('the client is closed')) unless id }
      end
      return unless wait_for_deletions(@parts.values, deadline)

      @thread&.join(JOIN_SECONDS_MAX)
    end

    def insert(part)
      change do
        http.check_open
        part.link.name = (@part_count += 1).to_s
        @parts = @parts.merge(part.link.name => part)
        enqueue(part)
      end
    end

    # Waits until all that is queued now has been answered, or the stream has ended.
    def flush(deadline)
      count = @queued_count
      wait(deadline) { (@sending || @due.first&.last || Float::INFINITY) > count }
    end

    # Returns the deadline for the deletions.
    def finish_all(parts, error)
      # A program whose drain has given up must not wait for the same deletion all over again.
      seconds = parts.all?(&:closed?) ? [http.timeout, GRACE_SECONDS].min : http.timeout
      change { parts.each { |part| finish(part, error) } }
      Support.deadline(seconds)
    end

    def wait_for_deletions(parts, deadline)
      wait(deadline) { !id || parts.none? { |part| has?(part) } }.tap { |done| done or log_delay }
    end

    def log_delay = http.log('the daemon does not answer; the change takes effect later')
  end
end
