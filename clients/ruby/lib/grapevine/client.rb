# frozen_string_literal: true

module Grapevine
  # Uses one overlay of the daemon of this host. Threads can share it, and it survives a fork.
  class Client
    include Support::Opaque

    # With a block it yields the client, closes it, and returns the result of the block.
    def self.open(**options, &block) = Support.scoped(new(**options), &block)

    # The options are overlay, url, token, token_file, state, ca_file, timeout and logger.
    # It fails only for wrong options: the daemon need not run yet.
    def initialize(**options)
      @http = Http.new(**options)
      @session = Session.new(@http)
    end

    # Flushes its publishers, deregisters its instances, and ends all else that it has opened. With
    # the exception that has ended the application's work, the instances count as crashed.
    def close(error = nil) = tap { @session.close(error) }

    # Waits until the daemon has all registrations and subscriptions of this client.
    def ready(timeout: @http.timeout) = tap { @session.ready(Support.deadline(timeout)) }

    # Calls any route, with JSON both ways. A path without a leading / is below the overlay.
    def request(method, path, body = nil)
      unless "#{method} #{path}".b.match?(/\A[a-z]+ [!-~]+\z/i)
        raise ArgumentError, 'the method or the path has wrong characters; escape them with %'
      end

      @http.request(method.to_s.upcase, path, body)
    end

    # Returns the id of the event. It waits while a member cannot keep up. Subscribers get the
    # events with the ids in `after` first.
    def publish(topic, payload = '', after: [])
      deadline = @http.deadline
      @session.ready(deadline) if @session.waiting_parts? # An earlier subscription must get it.
      path = Support.event_path(Support.topic(topic), Array(after))
      @http.request('POST', path, Http::Binary.new(Support.bytes(payload)), deadline:)['id']
    end

    # Returns a Publisher, which is much faster for many events. With a block it yields and closes
    # that.
    def publisher(&block) = Support.scoped(@session.add_publisher(Publisher.new(@session)), &block)

    # Follows patterns of topics, members, records, prefixes of keys, and services; if nothing is
    # named, all events. Returns a Subscription. With a block it yields each item with the
    # subscription, and closes that when the block breaks or raises. Empty lists alone are refused.
    def subscribe(*topics, members: false, records: false, keys: nil, services: nil, cursor: nil,
                  from_oldest: false)
      Support.refuse_empty_lists(*topics, members, records, keys, services)
      others = { members:, records:, state: Array(keys), services: Array(services) }
      events = topics.flatten.any? || others.values.flatten.none?
      wanted = { topics: topics.flatten, events:, cursor:, from: ('oldest' if from_oldest) }
      subscription = @session.add(Subscription.new(@session, wanted.merge(others).compact))
      return subscription unless block_given?

      Support.scoped(subscription) { subscription.each { |item| yield item, subscription } }
    end

    # Lists an instance, and returns a Registration. With a block it yields and closes that.
    # A check is a hash such as `{ type: :http, target: '/health', interval: 5 }`.
    def register(name, port: nil, id: nil, address: nil, tags: nil, metadata: nil, weight: nil,
                 status: nil, checks: [], needs: nil, policy: nil, external: nil, &block)
      wanted = { name:, port:, id:, address:, tags:, metadata:, weight:, status:, checks:, needs:,
                 policy:, external: }
      Support.scoped(@session.add(Registration.new(@session, wanted.compact)), &block)
    end

    # Returns a Lookup of the instances with all these tags. With a block it yields and closes that.
    def lookup(name, tags: [], &block)
      Support.scoped(Lookup.new(@session, { name:, tags: Array(tags) }), &block)
    end

    # Answers each Query of this name with the result of the block. Returns a Handler at once.
    def serve(name, &answer)
      raise ArgumentError, 'serve needs a block that returns the answer' unless answer

      @session.add(Handler.new(@session, name, answer))
    end

    # Asks the applications of all members that match `where`, such as 'dc=fra'.
    def ask(name, payload = '', where: [], timeout: 2)
      body = { name:, payload_base64: Support.base64(payload), filter: Array(where),
               timeout_ms: Support.milliseconds(timeout) }
      result = @http.request('POST', 'queries', body, deadline: @http.deadline + timeout)
      answers = result['answers'].map do |data|
        Answer.new(member: data['member']['name'], payload: Support.bytes_at(data, 'payload'))
      end
      QueryResult.new(answers:, missing: result['missing'].to_h { _1.values_at('name', 'reason') })
    end

    # All members, also the dead.
    def members = request(:get, 'members')['members'].map { |data| Member.new(data) }

    # The record of the member with this name or id, or of this one.
    def record(member = nil)
      path = member ? "members/#{Support.escape(member)}/record" : 'record'
      Support.record(request(:get, path)['items'])
    end

    def set_record(key, value) = on_key(:put, 'record', key, { value: }).then { nil }
    def delete_record(key) = if_present { on_key(:delete, 'record', key) }.then { nil }

    def get(key)
      deadline = @http.deadline
      if_present { whole(read(key_path(key), deadline), deadline) }
    end

    # Returns FollowedKeys with the present keys that begin with the prefix. With a block it yields
    # and closes that.
    def follow(prefix, &block) = Support.scoped(FollowedKeys.new(@session, prefix), &block)

    def delete(key) = if_present { on_key(:delete, 'state', key) }.then { nil }

    # Sets a value, which expires after `ttl` if that is given. It waits up to a second until the
    # followed keys of this client have the value.
    def put(key, value, ttl: nil)
      deadline = @http.deadline
      bytes = Support.bytes(value)
      lifetime = "&ttl_ms=#{Support.milliseconds(ttl)}" if ttl
      path = "state/#{Support.escape(key)}?with_value=0#{lifetime}"
      data = @http.request('PUT', path, Http::Binary.new(bytes), deadline:)
      Entry.new(data, value: bytes).tap { |entry| wait_for_copies(entry, deadline) }
    end

    # Changes a counter.
    def add(key, amount = 1) = change(key, (amount.negative? ? :subtract : :add) => amount.abs)

    def change_set(key, add: [], remove: [])
      change(key, elements_add: Array(add), elements_remove: Array(remove))
    end

    # Yields the entries whose keys begin with the prefix, sorted, and fetches them page by page.
    # Without a block it returns an Enumerator.
    def each_entry(prefix = '', &block)
      return enum_for(:each_entry, prefix) unless block

      after = ''
      deadline = @http.deadline
      while after
        query = "limit=1000&prefix=#{Support.escape(prefix)}&after=#{Support.escape(after)}"
        page = read("state?raw=1&#{query}", deadline)
        found = page['entries'].filter_map { |data| if_present { whole(data, deadline) } }
        left = Support.left(deadline)
        found.each(&block)
        deadline = Support.deadline(left) # The time of the block does not count.
        after = page['next'].to_s[/.+/m]
      end
    end

    def entries(prefix = '') = each_entry(prefix).to_a

    private

    def on_key(verb, map, key, body = nil) = request(verb, "#{map}/#{Support.escape(key)}", body)
    def change(key, body) = Entry.read(on_key(:put, 'state', key, body))
    def key_path(key) = "state/#{Support.escape(key)}?raw=1"
    def read(path, deadline) = @http.request('GET', path, deadline:) { RawState.parse(_1) }

    def wait_for_copies(entry, deadline)
      deadline = [deadline, Support.deadline(FollowedKeys::OWN_WRITE_SECONDS_MAX)].min
      version = entry.version
      @session.followed_keys.each do |copy|
        until copy.wait_for_version(entry.key, version) || Support.now >= deadline
          # Versions have no order, and the copy may have skipped this one.
          version = if_present do
            @http.once('GET', key_path(entry.key), deadline:) { RawState.parse(_1)['version'] }
          end
        end
        break if Support.now >= deadline
      end
    rescue Error
      nil # The write has succeeded, so a failed read ends only this wait.
    end

    # Reads the further pages of a set, which can be deleted or replaced meanwhile.
    def whole(page, deadline)
      return Entry.new(page) if page['element_count'].to_i <= page['elements'].to_a.size

      path = "#{key_path(page['key'])}&elements_after="
      all = []
      while page['elements']&.any?
        all.concat(page['elements'])
        page = read(path + Support.escape(all.last), deadline)
      end
      page.update('elements' => all, 'element_count' => all.size) if page['type'] == 'set'
      Entry.new(page)
    end

    def if_present
      yield
    rescue Refused => e
      raise unless e.status == 404 && e.field == 'key'
    end
  end
end
