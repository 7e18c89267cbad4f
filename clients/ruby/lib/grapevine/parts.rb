# frozen_string_literal: true

module Grapevine
  # What a session notes about a part. `callers` are the threads that would raise a refusal, and
  # `drains` those that wait for its deletion, also over a restart of the daemon. `session_id` is
  # where it was last put. With `failure` its instance counts as crashed.
  Link = Struct.new(:callers, :drains, :name, :session_id, :is_outdated, :is_deleted, :failure)

  # What a session carries: a Subscription, Registration, Lookup or Handler.
  class Part
    include Support::Opaque

    # Nil until it has ended; then Closed, or the refusal of the daemon.
    attr_reader :error
    attr_reader :link # :nodoc:

    def initialize(session, wanted)
      @session = session
      @wanted = JSON.parse(Support.json(wanted)) # Wrong text fails here, not in a later session.
      @link = Link.new([], [])
    end

    # With the exception that has ended the application's work, an instance counts as crashed.
    def close(error = nil) = tap { @session.remove(self, error) }
    def closed? = !error.nil?

    # Returns the body to put, or nil if the session has the part or must not get it now.
    def claim # :nodoc:
      locked do
        # A restarted daemon deletes an instance only for a session that has put it.
        is_due = closed? ? link.drains.any? && link.session_id != @session.id : detached?
        next unless is_due && @session.has?(self) && (claimed = body)

        link.session_id = @session.id
        link.is_outdated = false
        claimed
      end
    end

    # Follows each `claim`. The answer is nil if there was none.
    def accept(_answer) = nil # :nodoc:
    def refused = nil # :nodoc:
    def deliver(item) = update { handle(item) } # :nodoc:
    def finish(reason) = update { @error = reason unless closed? } # :nodoc:

    # Returns whether the child of a fork has it too.
    def continue_in_child # :nodoc:
      link.callers.clear
      @is_inherited = true
      @error ||= Closed.new('it belongs to the parent of this fork') unless shared_with_child?
      !closed?
    end

    private

    def body = @wanted
    def shared_with_child? = false
    def check_open = error && raise(error.dup)
    def detached? = link.is_outdated || link.session_id != @session.id
    def changed = @session.changed
    def locked(&block) = @session.lock.synchronize(&block)
    def update = locked { yield.tap { changed.broadcast } }

    def wait_until(deadline)
      @session.resume unless closed?
      locked { Support.wait(changed, deadline) { check_open || yield } }
    end

    # Yields what `source` returns until the part is closed. Errors of the block pass through.
    def iterate(source)
      while (value = unless_closed(&source))
        yield value
      end
      self
    end

    def unless_closed
      yield
    rescue Closed
      nil
    end
  end

  # Answers the queries of one name, each in a thread.
  class Handler < Part
    RUNNING_QUERIES_MAX = 64

    def initialize(session, name, answer)
      super(session, { name: })
      @answer = answer
      @threads = [] # Only the thread of the session uses it.
    end

    def route = 'handlers' # :nodoc:

    def deliver(item) # :nodoc:
      return unless item['type'] == 'query' && !closed?

      @threads.select!(&:alive?)
      return log("#{RUNNING_QUERIES_MAX} are running") if @threads.size >= RUNNING_QUERIES_MAX

      @threads << Support.thread('grapevine query') { reply(item['query']) }
    end

    private

    def reply(data)
      query = Query.new(sender: data['from']['name'], payload: Support.bytes_at(data, 'payload'))
      body = { payload_base64: Support.base64(@answer.call(query).to_s) }
      @session.http.request('POST', "queries/#{data['id']}/answer", body)
    rescue StandardError => e
      # 404 for the answer: another application was faster, or nobody waits.
      log("#{e.message} (#{e.class})") unless body && e.is_a?(Refused) && e.status == 404
    end

    def log(reason) = @session.http.log("no answer to the query '#{@wanted['name']}': #{reason}")
  end

  # Items in order: Event, Gap, Missed, MemberChange, RecordChange, KeyChange and ServiceChange.
  # Each is read once, as the lines of an IO are.
  class Subscription < Part
    include Enumerable

    def initialize(session, wanted)
      super(session, wanted.except(:cursor))
      @unread = [] # The daemon limits it.
      @position = {}
      @losses = new_loss_log
      advance(wanted[:cursor])
    end

    # The position after the last item that you have got. Store it to continue there.
    def cursor
      locked do
        advance(@unread.dig(0, :batch)&.cursor)
        @position.values.join(',')
      end
    end

    # The next item, or nil after the timeout. Raises Closed when the subscription is closed.
    def pop(timeout: nil)
      deadline = Support.deadline(timeout)
      until (item = locked { check_open || poll })
        @session.enqueue(self) if detached?
        return unless wait_until(deadline) { unread? }
      end
      item
    end

    # Yields the items until the subscription is closed. Without a block it returns an Enumerator.
    def each(&block) = block ? iterate(method(:pop), &block) : enum_for(:each)

    def route = 'subscriptions' # :nodoc:

    def claim = locked { super().tap { @awaits_cursor = @position.empty? } } # :nodoc:

    def accept(answer) # :nodoc:
      update do
        advance(answer['cursor']) if answer && @position.empty?
        @awaits_cursor = false
      end
    end

    def flush_losses = @losses.flush # :nodoc:

    def finish(reason) # :nodoc:
      flush_losses
      super
    end

    def continue_in_child # :nodoc:
      @changed = @awaits_cursor = nil
      @losses = new_loss_log # The parent logs the earlier losses.
      super
    end

    private

    # Its many items must not wake other threads.
    def changed = @changed ||= @session.lock.new_cond

    # Items can overtake the answer that has the first whole cursor.
    def unread? = !@unread.empty? && !@awaits_cursor

    def shared_with_child? = true
    def new_loss_log = LossLog.new(@session.http, @wanted['topics'])

    def handle(item)
      @losses.add(item['last'] - item['first'] + 1) if item['type'] == 'gap'
      @unread << item
    end

    def body
      return unless @unread.empty?

      @position.empty? ? @wanted : @wanted.except('from').merge(cursor: @position.values.join(','))
    end

    def poll
      while unread?
        batch = @unread.first[:batch]
        item = batch ? take_from(batch) : take_single
        return item if item
      end
    end

    def take_from(batch)
      event = batch.take
      if batch.finished?
        advance(batch.cursor)
        @unread.shift
      end
      event
    end

    def take_single
      data = @unread.shift
      @position.clear if %w[position paused].include?(data['type'])
      link.is_outdated = true if data['type'] == 'paused'
      advance(data['cursor'])
      read(data)
    end

    def advance(cursor) = cursor&.split(',') { |entry| @position[entry[/\A[^:]*/]] = entry }

    def read(data)
      case data['type']
      when 'event' then Event.new(data, payload: Support.bytes_at(data, 'payload'))
      when 'gap' then Gap.new(data)
      when 'missed', 'state_reload' then Missed.new(data)
      when 'member' then MemberChange.new(data, member: Member.new(data['member']))
      when 'record' then RecordChange.new(data, changes: Support.record(data['changes']))
      when 'state' then KeyChange.new(data, entry: Entry.read(data['entry']))
      when 'service' then ServiceChange.new(data, instance: Instance.new(data['instance']))
      end
    end
  end
end
