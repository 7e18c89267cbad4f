# frozen_string_literal: true

module Grapevine
  # Chooses the instance for each attempt of a call. It has no clock, lock or socket.
  class Balancer
    AVOID_SECONDS = 10
    ATTEMPTS_MAX = 10
    REPETITIONS_MAX = 2 # Of one call, after it was sent.
    BUDGET_MAX = 500
    CALLS_PER_REPETITION = 5

    Call = Struct.new(:tried, :repetitions_left)

    attr_reader :instances # Frozen, so that readers need no lock.

    def self.by_weight(found)
      return if found.empty?

      left = Random.rand(found.sum(&:weight))
      found.find { |instance| (left -= instance.weight).negative? }
    end

    def initialize
      @avoided_until = {} # Has only listed instances.
      @budget = BUDGET_MAX
      @call_count = 0
      update({})
    end

    def update(by_key)
      @by_key = by_key
      @instances = by_key.values.freeze
      @avoided_until.select! { |key, _| by_key.key?(key) }
    end

    def pick(now, tried = [])
      @avoided_until.select! { |_, time| time > now }
      return Balancer.by_weight(instances) if tried.empty? && @avoided_until.empty?

      untried = @by_key.except(*tried)
      good = untried.except(*@avoided_until.keys)
      Balancer.by_weight((good.empty? ? untried : good).values)
    end

    def failed(instance, now)
      @avoided_until[key_of(instance)] = now + AVOID_SECONDS if listed?(instance)
    end

    def succeeded(instance) = @avoided_until.delete(key_of(instance))

    def begin_call(is_idempotent)
      @budget += 1 if ((@call_count += 1) % CALLS_PER_REPETITION).zero? && @budget < BUDGET_MAX
      Call.new([], is_idempotent ? REPETITIONS_MAX : 0)
    end

    # The instance for the attempt after this error, or nil.
    def next_attempt(call, failed, error, now)
      return if (call.tried << key_of(failed)).size == ATTEMPTS_MAX

      following = pick(now, call.tried)
      return following if following.nil? || error.is_a?(NotSent)

      price = listed?(failed) ? 1 : 0
      return if call.repetitions_left.zero? || @budget < price

      @budget -= price
      call.repetitions_left -= 1
      following
    end

    private

    def key_of(instance) = "#{instance.host_id}/#{instance.id}"
    def listed?(instance) = @by_key.key?(key_of(instance))
  end
end
