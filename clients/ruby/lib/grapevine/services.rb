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

      @mutex.synchronize do
        check_open
        @wanted = @wanted.merge('status' => status.to_s, 'output' => Support.text(output.to_s))
        @attached_to = nil
      end
      tap { @session.attach(self) }
    end

    # Waits until an operator asks it to end, or deregisters it. False after the timeout.
    def wait_for_drain(timeout: nil) = wait_until(timeout) { @is_asked_to_end } || false

    # Leaves all lists, then waits until the readers of the service have the new list, at most for
    # the timeout. If the daemon cannot confirm, it logs the reason and waits one second. With
    # `seconds` it waits that long and asks nobody. Returns a DrainResult.
    def drain(seconds = nil, timeout: 30)
      check_open if @is_inherited
      has_stream = @session.remove(self)
      return unconfirmed_after(seconds) if seconds

      confirm(has_stream, timeout.clamp(0, CONFIRM_SECONDS_MAX))
    end

    def route = 'registrations' # :nodoc:

    private

    def body = (@wanted unless @is_removed)

    def handle(item)
      @is_removed = true if item['type'] == 'removed'
      @is_asked_to_end = true if @is_removed || item['type'] == 'drain'
    end

    def confirm(has_stream, timeout)
      # Without a stream, a daemon that has restarted may still list the instance.
      raise Unavailable, 'there is no connection to the daemon' unless has_stream

      answer = @session.http.once('POST', "services/#{Support.escape(@wanted['name'])}/confirm",
                                  { drain: true, wait_ms: Support.milliseconds(timeout) },
                                  extra_time: timeout)
      DrainResult.new(answer, readers: answer['readers'].map { |reader| Reader.new(reader) })
    rescue Error => e
      @session.http.log("the drain cannot be confirmed: #{e.message}")
      unconfirmed_after(UNCONFIRMED_SECONDS)
    end

    def unconfirmed_after(seconds)
      sleep(seconds)
      DrainResult.new(is_confirmed: false, readers: [])
    end
  end

  # A copy of the chosen instances of a service. The pickers return nil if it is empty.
  class Lookup < Part
    MASK = (1 << 64) - 1

    def initialize(...)
      super
      @available = {} # By HOST_ID/ID, also those that this host avoids. Replaced, never changed.
      @instances = [].freeze
    end

    # A frozen array.
    def instances
      refresh if @is_inherited && !@is_current
      @instances
    end

    # Picks by their weights.
    def random = by_weight(instances)

    # Picks one of those on the host with the shortest round trip.
    def nearest
      by_distance = instances.group_by { |instance| instance.rtt_us || Float::INFINITY }
      by_weight(by_distance.fetch(by_distance.keys.min, []))
    end

    # Picks the same as `grapevine owners KEY --service NAME`, in every language.
    def owner(key)
      instances # The child of a fork gets its own copy first.
      wanted = hash_of(key.to_s)
      @available.max_by do |name, instance|
        own = hash_of(name)
        Array.new(instance.weight) { |draw| scatter(wanted ^ scatter(own + draw)) }.max
      end&.last
    end

    # Waits for at least `count` instances. False after the timeout.
    def wait(count = 1, timeout: nil)
      wait_until(timeout) { @is_current && @instances.size >= count } || false
    end

    # Yields the instances now and after each change, until the lookup is closed.
    # Without a block it returns an Enumerator.
    def each_change(&block)
      return enum_for(:each_change) unless block_given?

      seen = nil
      change = proc { @instances if @is_current && !@instances.equal?(seen) }
      iterate(-> { seen = wait_until(nil, &change) }, &block)
    end

    def route = 'lookups' # :nodoc:

    # Waits for the first item if there is a stream.
    def refresh # :nodoc:
      unless_closed do
        @session.start
        wait(0, timeout: @session.http.timeout) if @session.id
      end
      self
    end

    def continue_in_child # :nodoc:
      @is_current = false # Until the first item of this process.
      super
    end

    private

    def shared_with_child? = true

    def handle(item)
      return unless item['type'] == 'instances'

      found = item['is_whole'] ? {} : @available.except(*item['removed'])
      item['changed'].each { |data| found["#{data['host_id']}/#{data['id']}"] = Instance.new(data) }
      @available = found
      @instances = found.sort_by(&:first).map(&:last).reject(&:avoided?).freeze
      @is_current = true
    end

    def by_weight(found)
      return if found.empty?

      left = Random.rand(found.sum(&:weight))
      found.find { |instance| (left -= instance.weight).negative? }
    end

    # One step of splitmix64.
    def scatter(value)
      value = (value + 0x9e3779b97f4a7c15) & MASK
      value = ((value ^ (value >> 30)) * 0xbf58476d1ce4e5b9) & MASK
      value = ((value ^ (value >> 27)) * 0x94d049bb133111eb) & MASK
      value ^ (value >> 31)
    end

    # FNV-1a, scattered.
    def hash_of(text)
      value = 0xcbf29ce484222325
      text.each_byte { |byte| value = ((value ^ byte) * 0x100000001b3) & MASK }
      scatter(value)
    end
  end
end
