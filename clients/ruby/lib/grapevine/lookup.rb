# frozen_string_literal: true

module Grapevine
  # The one part of all equal lookups of a client.
  class SharedList < Part
    OWN_LIST_SECONDS_MAX = 2 # After that, the child of a fork uses the list of its parent.
    LIST_SECONDS_MAX = 1 # After that, a lookup takes the saved list.
    RESTART_SECONDS_MAX = 4

    # All lookups of a process share one wait for a daemon that may be restarting.
    def self.restart_deadline(proposed)
      @restart_wait = [Process.pid, proposed] unless @restart_wait&.first == Process.pid
      @restart_wait[1] = [@restart_wait.last, proposed].min
    end

    # `load_at` is nil once it has had a list, or has looked for the saved one.
    attr_reader :balancer, :owners, :load_at
    attr_accessor :lookup_count # A number, so that a lookup that is dropped keeps no memory.

    def initialize(...)
      super
      @available = {} # By HOST_ID/ID, also those that this host avoids. Replaced, never changed.
      @owners = Owners.new(@available)
      @balancer = Balancer.new
      @lookup_count = @version = 0
      @saved = SavedList.new(@session.http, @wanted)
      @load_at = Support.deadline(LIST_SECONDS_MAX)
      @created_at = Support.now
    end

    def route = 'lookups'
    def service = @wanted['name']
    def known? = @version.positive?
    def current? = known? && !@is_inherited
    def stale? = !followed? || Support.now > @session.fresh_until
    def held? = @is_held && !load_at.nil?
    def load_due? = (time = load_at) && ((@session.unreachable? && !held?) || Support.now >= time)
    def mark_followed = @listed_in && current? && @saved.mark_followed

    # Comes before each use of the list.
    def use(deadline = nil)
      return self if closed?

      wait_for_own_list(deadline) if @is_inherited
      if Support.now >= @saved.touch_at # This also holds while there is no list.
        load_if_due
        @saved.touch
      end
      warn_once if known? && stale?
      self
    end

    # Takes the saved list, if the daemon has had its chance.
    def load_if_due
      hold if load_due? && !held? && @saved.unfollowed?
      return unless load_due?

      item = @saved.load
      @session.change do
        apply(item, nil) if item && load_at
        @load_at = nil
      end
    end

    # The file comes first, because a program may end as soon as it has the list.
    def deliver(item)
      @saved.save(item) if item['type'] == 'instances' && !closed?
      super
    end

    def refused
      @load_at = nil
      @saved.erase
    end

    def continue_in_child
      @own_list_deadline = nil
      super
    end

    private

    def shared_with_child? = true
    def followed? = !closed? && @listed_in && @listed_in == @session.id

    # Postpones a saved list that may have missed a drain.
    def hold
      begun = [@created_at, Support.now - @saved.waited_seconds].min
      full = SharedList.restart_deadline(begun + RESTART_SECONDS_MAX)
      # The caller keeps half of its time for the saved list.
      deadline = [full, @created_at + @session.http.timeout.fdiv(2)].min
      @saved.mark_waited if deadline == full && Support.now < full
      @session.change do
        @load_at &&= deadline
        @is_held = true
      end
    end

    # The copy of a child can be of any age, because no thread has followed the changes.
    def wait_for_own_list(deadline)
      @session.resume
      @own_list_deadline ||= Support.deadline(OWN_LIST_SECONDS_MAX)
      @session.wait([@own_list_deadline, *deadline].min) { current? || closed? || @session.failure }
    end

    def warn_once
      # Only a new list, or a line of the stream that has brought it, makes it fresh again.
      now = [@version, followed? ? @session.fresh_until : 0]
      return if @warned_at && (now <=> @warned_at) <= 0

      @warned_at = now
      @session.http.log("the list of '#{service}' is stale: #{@session.trouble}")
    end

    def handle(item) = item['type'] == 'instances' && apply(item, @session.id)

    def apply(item, session_id)
      found = item['is_whole'] ? {} : @available.except(*item['removed'])
      item['changed'].each { |data| found["#{data['host_id']}/#{data['id']}"] = Instance.new(data) }
      @available = found
      @owners = Owners.new(found)
      balancer.update(found.reject { |_, instance| instance.avoided? }.sort_by(&:first).to_h)
      @listed_in = session_id
      @load_at = nil
      @version += 1
      @is_inherited = false
    end
  end

  # A copy of the chosen instances of a service. The pickers return nil if it is empty.
  class Lookup < Part
    # Waits for the first item if there is a stream. The session carries only the SharedList.
    def initialize(session, wanted)
      super
      session.resume
      session.change do
        key = [@wanted['name'], @wanted['tags'].to_set]
        @list = session.share(key) { SharedList.new(session, wanted) }
        @list.lookup_count += 1
      end
      session.reporting_to_caller(@list) { wait_for_first_list(session.http.deadline) }
      is_open = true
    rescue Refused
      @list.refused # The stream may have been denied before the list was added.
      raise
    ensure
      close if @list && !is_open
    end

    # Does not affect equal lookups, and does not wait for the daemon.
    def close(_error = nil)
      @session.change do
        next if closed?

        finish(Closed.new('it is closed'))
        @session.finish(@list) if (@list.lookup_count -= 1).zero?
      end
      self
    end

    def error = super || @list.error

    # A frozen array.
    def instances = @list.use.balancer.instances

    # True while the daemon is away or silent, so that the copy may be outdated.
    def stale?
      @session.resume
      closed? || @list.stale?
    end

    # Picks by their weights.
    def random = Balancer.by_weight(instances)

    # Picks one of those on the host with the shortest round trip.
    def nearest
      by_distance = instances.group_by { |instance| instance.rtt_us || Float::INFINITY }
      Balancer.by_weight(by_distance.fetch(by_distance.keys.min, []))
    end

    # Picks the same as `grapevine owners KEY --service NAME`, in every language.
    def owner(key) = @list.use.owners.of(key.to_s)

    # Picks by their weights, without those that have failed recently, unless all have.
    def pick
      @list.use
      locked { balancer.pick(Support.now) }
    end

    # Makes `pick` and `call` of all equal lookups avoid the instance for 10 seconds.
    def failed(instance) = tap { locked { balancer.failed(instance, Support.now) } }

    # Returns the result of the block for a picked instance. Another instance is tried if the block
    # raises NotSent, or NoAnswer in an idempotent call. No attempt begins after the timeout. The
    # block is not interrupted. Raises NoInstance for an empty list, Unavailable for an unknown one.
    def call(idempotent: false, timeout: @session.http.timeout)
      deadline = Support.deadline(timeout)
      instance = first_instance(deadline)
      state = locked { balancer.begin_call(idempotent) }
      begin
        yield(instance).tap { locked { balancer.succeeded(instance) } }
      rescue NotSent, NoAnswer => e
        failed(instance)
        raise if deadline && Support.now >= deadline

        instance = locked { balancer.next_attempt(state, instance, e, Support.now) }
        instance ? retry : raise
      end
    end

    # Waits for at least `count` instances. False after the timeout.
    def wait(count = 1, timeout: nil)
      deadline = Support.deadline(timeout)
      wait_until(deadline) { @list.current? && balancer.instances.size >= count } || false
    end

    # Yields the instances now and after each change, until the lookup is closed.
    # Without a block it returns an Enumerator.
    def each_change(&block)
      return enum_for(:each_change) unless block_given?

      seen = nil
      change = proc { balancer.instances if @list.current? && !balancer.instances.equal?(seen) }
      iterate(-> { seen = wait_until(nil, &change) }, &block)
    end

    private

    def balancer = @list.balancer

    def wait_for_first_list(deadline)
      wait_until([deadline, @session.start_deadline].min) do
        @list.known? || @session.check_access || @session.id || @session.failure
      end
      wait_until(deadline) do
        @list.known? || @session.check_access || !(@session.id || @list.held?)
      end
    end

    # Takes the saved list meanwhile.
    def wait_until(deadline)
      while (load_at = @list.load_at)
        was_held = @list.held?
        super([load_at, *deadline].min) { yield || !@list.load_at || @list.load_due? }
        @list.load_if_due
        break if was_held || !@list.held?
      end
      super
    end

    def first_instance(deadline)
      wait_until(deadline) { @list.known? || @session.check_access }
      name = @list.use(deadline).service
      locked do
        found = balancer.pick(Support.now)
        next found if found
        raise Unavailable, "the instances of '#{name}' are unknown: #{@session.trouble}" if stale?

        raise NoInstance, "the service '#{name}' has no instance that is available; " \
                          "see 'grapevine service show #{name}'"
      end
    end
  end
end
