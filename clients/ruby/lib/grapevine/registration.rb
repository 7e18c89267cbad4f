# frozen_string_literal: true

module Grapevine
  # An instance that is listed until it is closed, or this process ends.
  class Registration < Part
    CONFIRM_SECONDS_MAX = 120 # The daemon refuses a longer wait.
    UNCONFIRMED_SECONDS = 1 # Lookups learn of a change within half of this.
    CHECK_TIMES = %w[interval timeout ttl remove_after].freeze

    def initialize(session, wanted)
      checks = wanted[:checks].map do |check|
        check.compact.to_h do |key, value|
          CHECK_TIMES.include?(key.to_s) ? ["#{key}_ms", Support.milliseconds(value)] : [key, value]
        end
      end
      super(session, wanted.merge(checks:))
    end

    # Sets its health until the next report. While it is :critical it is in no list.
    def report(status, output = '')
      unless %w[passing warning critical].include?(status.to_s)
        raise ArgumentError, "'#{status}' is no health; report :passing, :warning or :critical"
      end

      @session.put_again(self) do
        check_open
        @wanted = @wanted.merge('status' => status.to_s, 'output' => Support.text(output.to_s))
      end
      self
    end

    # Waits until an operator asks it to end, or deregisters it. False after the timeout.
    def wait_for_drain(timeout: nil)
      wait_until(Support.deadline(timeout)) { @is_asked_to_end } || false
    end

    # Leaves all lists, then waits until the readers of the service have the new list, at most for
    # the timeout, also if the daemon is away. If the daemon cannot confirm, it logs the reason.
    # With `seconds` it waits that long after the deregistration. Returns a DrainResult.
    def drain(seconds = nil, timeout: 30)
      check_open if @is_inherited
      time = seconds ? [seconds, Session::GRACE_SECONDS].max : timeout.clamp(0, CONFIRM_SECONDS_MAX)
      deadline = Support.deadline(time)
      begin
        leave(deadline)
        seconds ? unconfirmed_at(Support.deadline(seconds)) : confirm(deadline)
      rescue Error => e
        @session.http.log("the drain cannot be confirmed: #{e.message}")
        unconfirmed_at([deadline, Support.deadline(seconds || UNCONFIRMED_SECONDS)].min)
      end
    end

    def route = 'registrations' # :nodoc:

    private

    def body = (@wanted unless @is_removed)

    def handle(item)
      @is_removed = true if item['type'] == 'removed'
      @is_asked_to_end = true if @is_removed || item['type'] == 'drain'
    end

    def leave(deadline)
      begin
        @session.change do
          link.drains << Thread.current
          @session.finish(self)
        end
        is_in_time = @session.wait(deadline) { !@session.has?(self) }
      ensure
        @session.change { @session.finish(self) if link.drains.delete(Thread.current) }
      end
      return if link.is_deleted

      raise Unavailable,
            "the instance may still be listed: #{is_in_time ? error : @session.trouble}"
    end

    def confirm(deadline)
      http = @session.http
      (0..).each do |failures|
        answer = http.once('POST', "services/#{Support.escape(@wanted['name'])}/confirm",
                           { drain: true, wait_ms: Support.milliseconds(Support.left(deadline)) },
                           deadline: deadline + Session::GRACE_SECONDS)
        return DrainResult.new(answer, readers: answer['readers'].map { |data| Reader.new(data) })
      rescue Refused, Unavailable => e
        raise if e.is_a?(Refused) && e.status != 503

        http.reset
        http.pause([Support.pause_after(failures), Support.left(deadline)].min)
        raise if Support.left(deadline).zero?
      end
    end

    def unconfirmed_at(time)
      sleep(Support.left(time)) while Support.now < time
      DrainResult.new(is_confirmed: false, readers: [])
    end
  end
end
