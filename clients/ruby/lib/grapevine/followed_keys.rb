# frozen_string_literal: true

module Grapevine
  # A copy of the keys below a prefix. Reads use whole keys, and do not wait for the daemon.
  class FollowedKeys < Part
    # All libraries have these values: see clients/conformance/README.md.
    OWN_WRITE_SECONDS_MAX = 1
    OWN_WRITE_CHECK_SECONDS = 0.02

    # Waits for the present values.
    def initialize(session, prefix)
      super(session, { prefix: })
      @reported = {} # The keys that differ from the last `changes`, with their entries of then.
      @current = nil # Read without the lock. A key that is being deleted has nil.
      wait_for_values(session.http.deadline)
      is_open = true
    ensure
      session.finish(self) if link && !is_open
    end

    # Raises ArgumentError for a key outside the prefix.
    def get(key)
      return current[key] if below_prefix?(key)

      raise ArgumentError, "the key '#{key}' is outside the followed prefix '#{prefix}'; " \
                           "give the whole key, such as '#{prefix}#{key}'"
    end

    # The value as UTF-8, or the default if the key has none.
    def text(key, default = '') = get(key)&.value&.then { Support.text(_1) } || default

    def entries = current.values.compact.sort_by(&:key)

    # True while the daemon does not keep the copy current.
    def stale?
      @session.resume
      closed? || !@listed_in || @listed_in != @session.id || Support.now > @session.fresh_until
    end

    # Waits for keys that differ from the last call; at first all do. Empty after the timeout.
    def changes(timeout: nil) = wait_until(Support.deadline(timeout)) { poll } || []

    def route = 'keys' # :nodoc:

    # Waits briefly. Nil if that version is still to arrive. The version nil means a deletion.
    def wait_for_version(key, version) # :nodoc:
      @session.wait(Support.deadline(OWN_WRITE_CHECK_SECONDS)) do
        !below_prefix?(key) || stale? || @current[key]&.version == version
      end
    end

    def deliver(item) # :nodoc:
      super
      return unless item['type'] == 'stale' && @current

      @session.http.log("followed keys are stale: #{@problem.message}")
    end

    private

    def shared_with_child? = true
    def prefix = @wanted['prefix'].to_s
    def below_prefix?(key) = key.to_s.b.start_with?(prefix.b)

    def wait_for_values(deadline)
      @session.add(self)
      wait_until(deadline) { @current || (@problem && @problem.status != 503) }
      raise @problem || Unavailable.new("no keys have arrived: #{@session.trouble}") unless @current
    end

    def current
      if @is_inherited # No thread has followed the changes since the fork.
        @session.resume
        deadline = Support.deadline(Session::GRACE_SECONDS)
        @session.wait(deadline) { !@is_inherited || closed? || @session.failure }
        @is_inherited = false
      end
      @current
    end

    def poll
      return if @reported.empty?

      keys = @reported.keys.sort
      @reported = {}
      keys.map { |key| KeyChange.new(key:, entry: @current[key]) }
    end

    def apply(item)
      entries = @current || {}
      removed = item['is_whole'] ? entries.keys : item['removed']
      updates = removed.to_h { |key| [key, nil] }
      item['changed'].each { |data| updates[data['key']] = Entry.read(data) }
      updates.each do |key, entry|
        before = @reported.delete(key) { entries[key] }
        @reported[key] = before unless before == entry
      end
      # No other thread runs during one Hash#update, so readers see all of an item or nothing.
      @current = entries.update(updates)
      removed.each { |key| entries.delete(key) unless entries[key] }
    end

    def handle(item)
      case item['type']
      when 'stale'
        @problem = Refused.new(item['problem']['status'], item['problem'])
        @listed_in = nil
      when 'keys'
        apply(item)
        @listed_in = @session.id
      end
      @is_inherited = false
    end
  end
end
