# frozen_string_literal: true

module Grapevine
  # What a session carries: a Subscription, Registration, Lookup or Handler.
  class Part
    include Support::Opaque

    # Nil until it has ended; then Closed, or the refusal of the daemon.
    attr_reader :error

    def initialize(session, wanted)
      @session = session
      @wanted = JSON.parse(Support.json(wanted)) # Wrong text fails here, not in a later session.
      @mutex = Mutex.new # Guards the state, also that of subclasses.
      @changed = ConditionVariable.new
    end

    # With the exception that has ended the application's work, an instance counts as crashed.
    def close(error = nil) = tap { @session.remove(self, error) }
    def closed? = !error.nil?

    # Returns the body to put, or nil if the session has the part or must not get it now.
    def claim(session_id) # :nodoc:
      @mutex.synchronize do
        body&.tap { @attached_to = session_id } unless error || @attached_to == session_id
      end
    end

    def accept(_answer) = nil # :nodoc:
    def deliver(item) = update { handle(item) } # :nodoc:
    def finish(reason) = update { @error = reason unless closed? } # :nodoc:

    # Returns whether the child of a fork has it too.
    def continue_in_child # :nodoc:
      @mutex = Mutex.new
      @changed = ConditionVariable.new
      @is_inherited = true
      @error ||= Closed.new('it belongs to the parent of this fork') unless shared_with_child?
      !closed?
    end

    private

    def body = @wanted
    def shared_with_child? = false
    def check_open = error && raise(error.dup)
    def update = @mutex.synchronize { yield.tap { @changed.broadcast } }

    def wait_until(timeout)
      @session.resume unless closed?
      @mutex.synchronize { Support.wait(@changed, @mutex, timeout) { check_open || yield } }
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
      return unless item['type'] == 'query'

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
      advance(wanted[:cursor])
    end

    # The position after the last item that you have got. Store it to continue there.
    def cursor = @mutex.synchronize { @position.values.join(',') }

    # The next item, or nil after the timeout. Raises Closed when the subscription is closed.
    def pop(timeout: nil)
      deadline = timeout && (Support.now + timeout)
      until (item = @mutex.synchronize { check_open || poll })
        @session.attach(self) if @session.id && @attached_to != @session.id
        return unless wait_until(deadline && (deadline - Support.now)) { !@unread.empty? }
      end
      item
    end

    # Yields the items until the subscription is closed. Without a block it returns an Enumerator.
    def each(&block) = block ? iterate(method(:pop), &block) : enum_for(:each)

    def route = 'subscriptions' # :nodoc:

    def accept(answer) # :nodoc:
      @mutex.synchronize { advance(answer['cursor']) if @position.empty? }
    end

    private

    def shared_with_child? = true
    def handle(item) = @unread << item

    def body
      return unless @unread.empty?

      @position.empty? ? @wanted : @wanted.except('from').merge(cursor: @position.values.join(','))
    end

    def poll
      while (data = @unread.shift)
        @position.clear if %w[position paused].include?(data['type'])
        @attached_to = nil if data['type'] == 'paused'
        advance(data['cursor'])
        item = read(data)
        return item if item
      end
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
