# frozen_string_literal: true

module Grapevine
  # Encodings, times and threads, for the other files.
  module Support
    # Makes `inspect` omit the instance variables, which can hold tokens and payloads.
    module Opaque
      def inspect = to_s
    end

    module_function

    def now = Process.clock_gettime(Process::CLOCK_MONOTONIC)
    def deadline(seconds) = seconds && (now + seconds)
    def left(deadline) = [deadline - now, 0].max
    def milliseconds(seconds) = (seconds * 1000).ceil
    def pause_after(failures) = failures > 4 ? 0.5 : 0.02 * (2**failures)
    def escape(text) = text.to_s.b.gsub(/[^\w.*-]/n) { |byte| format('%%%02X', byte.ord) }
    def text(bytes) = bytes.dup.force_encoding(Encoding::UTF_8).scrub
    def bytes_at(data, key) = data["#{key}_base64"]&.unpack1('m') || data[key]&.b

    def base64(value) = [bytes(value)].pack('m0')

    def bytes(value)
      return value.to_str.b if value.respond_to?(:to_str)

      raise TypeError, "got a value of the class #{value.class}; pass a String, such as its to_json"
    end

    # The path that publishes one event.
    def event_path(topic, after = [])
      after.inject("events?topic=#{escape(topic)}") { |path, id| "#{path}&after=#{escape(id)}" }
    end

    # A name in UTF-8. A collection is refused, because it is likely a payload in the wrong place.
    def topic(name)
      raise ArgumentError, 'the topic must be a String or a Symbol' if name.is_a?(Enumerable)

      text = name.to_s.dup
      text.encoding == Encoding::BINARY ? text.force_encoding('UTF-8') : text.encode!('UTF-8')
      text.valid_encoding? ? text : raise(EncodingError)
    rescue EncodingError
      raise ArgumentError, 'the topic is not valid text; give it as UTF-8'
    end

    # Without it, a subscription to a list that happens to be empty would get all events.
    def refuse_empty_lists(*fields)
      return if fields.none? || fields.flatten.any?

      raise ArgumentError,
            "the lists of the subscription are empty; name something, or '>' for all topics"
    end

    def record(items)
      items.to_h { |item| [item['key'], bytes_at(item, 'value')&.then { |bytes| text(bytes) }] }
    end

    def json(value)
      JSON.generate(value)
    rescue JSON::JSONError, EncodingError => e
      raise ArgumentError, "an argument cannot be sent as JSON (#{e.class}); give text as UTF-8"
    end

    # Needs the lock. Returns the first true result of the block, or nil after the deadline.
    def wait(condition, deadline)
      until (result = yield)
        seconds = deadline && left(deadline)
        return if seconds&.zero?

        condition.wait(seconds)
      end
      result
    end

    # A thread inherits blocked interrupts, and would then prevent the end of the process.
    def thread(name, &work)
      Thread.new do
        Thread.current.name = name
        Thread.current.thread_variable_set(:fork_safe, true) # Otherwise Puma warns of it.
        Thread.current.thread_variable_set(:grapevine, true)
        Thread.handle_interrupt(Object => :immediate) { work.call }
      end
    end

    def own_thread? = Thread.current.thread_variable?(:grapevine)

    # With a block: yields the resource, and closes it with the exception that has ended the block.
    def scoped(resource)
      block_given? ? yield(resource) : resource
    rescue Exception => e # rubocop:disable Lint/RescueException
      raise
    ensure
      resource.close(e) if block_given?
    end

    # Nil for a clean stop. All hosts see it, so it omits the message, which can hold secrets.
    def failure_of(error)
      case error
      when nil, SignalException then nil
      when SystemExit
        # Handlers of SIGINT and SIGTERM often exit with the code that a shell would report.
        "ended with code #{error.status}" unless [0, 130, 143].include?(error.status)
      else "raised #{error.class}"
      end
    end
  end
end
