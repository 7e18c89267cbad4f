# frozen_string_literal: true

module Grapevine
  # The base of the errors of this library. Wrong arguments raise ArgumentError.
  class Error < StandardError; end

  # The application has closed the client, or this part of it.
  class Closed < Error; end

  # The daemon has refused a request, which has changed nothing.
  class Refused < Error
    attr_reader :status, :detail, :cure, :field, :retry_after

    def initialize(status, problem, retry_after = 0)
      @status = status
      @detail = problem['detail'] || "HTTP #{status}"
      @cure, @field = problem.values_at('cure', 'field')
      @retry_after = retry_after
      super([detail, cure].compact.reject(&:empty?).join('; '))
    end
  end

  # No daemon has answered, or the daemon does not know the outcome. If `sent?`, the request may
  # have had its effect.
  class Unavailable < Error
    def initialize(reason, sent: false)
      @sent = sent
      super(reason)
    end

    def sent? = @sent
  end

  # Has each PublishFailure of a Publisher since its last flush, in order.
  class PublishFailed < Error
    attr_reader :failures

    def initialize(failures)
      @failures = failures
      super(failures.first.to_s)
    end
  end

  # The daemon knows that the service has no available instance.
  class NoInstance < Error; end

  # Raise it in Lookup#call if the request has not reached the instance.
  class NotSent < Error; end

  # Raise it in Lookup#call if the instance has failed, but may have got the request.
  class NoAnswer < Error; end

  # A frozen value that is read from the daemon's JSON. It works in `case ... in`.
  class Value
    class << self
      attr_reader :fields, :variables

      # Makes a class of values with these fields.
      def define(*fields, &methods)
        Class.new(self) do
          @fields = fields
          @variables = fields.to_h { |name| [name, :"@#{name}"] }
          attr_reader(*fields)

          class_eval(&methods) if methods
        end
      end
    end

    # Ignores unknown fields, which newer daemons may add.
    def initialize(data = {}, **given)
      self.class.variables.each do |name, variable|
        instance_variable_set(variable, given.fetch(name) { data[name.name] })
      end
      freeze
    end

    def to_h = self.class.fields.to_h { |name| [name, public_send(name)] }
    def deconstruct_keys(_names) = to_h
    def ==(other) = other.instance_of?(self.class) && to_h == other.to_h
    alias eql? ==
    def hash = to_h.hash
    def inspect = "#<#{self.class} #{to_h}>"
  end

  # For values whose payload is a binary string.
  module Payload
    # The payload as UTF-8, with invalid bytes replaced.
    def text = Support.text(payload)
  end

  # A daemon of the overlay. Its status is alive, suspect, dead or left.
  Member = Value.define(:id, :name, :status, :addresses, :labels, :is_self) do
    alias_method :self?, :is_self
  end

  # A service on one host. Only Lookup#owner returns one that this host avoids.
  Instance = Value.define(:id, :name, :address, :port, :tags, :metadata, :weight, :status, :host,
                          :host_id, :labels, :rtt_us, :is_available, :is_avoided) do
    alias_method :available?, :is_available
    def avoided? = is_avoided == true

    # Such as 10.0.0.7:80 or [fd00::7]:80. Without a port it is the address.
    def endpoint = port.zero? ? address : authority

    # Such as http://[fd00::7]:80, without a path.
    def url = "http://#{authority.gsub('%', '%25')}"

    private

    def authority = "#{address.include?(':') ? "[#{address}]" : address}:#{port}".chomp(':0')
  end

  # A key of the shared map. By its type (value, counter or set) it has value, count or elements.
  # Writes and subscriptions list only 1,024 of the `element_count` elements.
  Entry = Value.define(:key, :type, :version, :value, :count, :elements, :element_count) do
    def self.read(data) = data && new(data, value: Support.bytes_at(data, 'value'))
  end

  # Programs on one host that use a service. The state is confirmed, assumed, behind or refused.
  Reader = Value.define(:host, :kind, :who, :count, :state, :reason)

  # If the daemon was not asked or gave no answer, it is not confirmed and has no readers.
  DrainResult = Value.define(:is_confirmed, :readers) do
    alias_method :confirmed?, :is_confirmed

    # The readers that may still send requests to the instance.
    def behind = readers.reject { |reader| %w[confirmed assumed].include?(reader.state) }
  end

  Query = Value.define(:sender, :payload).include(Payload)
  Answer = Value.define(:member, :payload).include(Payload)
  # `missing` has the names of the members that should have answered, each with the reason.
  QueryResult = Value.define(:answers, :missing)

  # Events of a Publisher that have failed for one cause. It numbers its events from 0.
  PublishFailure = Value.define(:first, :last, :error) do
    # Whether they may have been published.
    def sent? = error.is_a?(Unavailable) && error.sent?

    def to_s
      verb = sent? ? 'may not have been' : 'were not'
      "the events #{first} to #{last} #{verb} published: #{error.message}"
    end
  end

  Event = Value.define(:id, :topic, :payload, :publisher, :sequence, :published_at_ms) do
    include Payload

    # For the events of a batch, because `new` looks up each field by its name.
    def fill(*fields) # :nodoc:
      @id, @topic, @payload, @publisher, @sequence, @published_at_ms = fields
      freeze
    end
  end
  # The events `first` to `last` of this publisher are lost. Their topics are unknown.
  Gap = Value.define(:publisher, :first, :last)
  # Items may be missing here: read members, records and keys again if you keep a copy.
  Missed = Value.define(:reason)
  MemberChange = Value.define(:kind, :member)
  # Keys of the record of the member with this id. A deleted key has nil.
  RecordChange = Value.define(:member, :changes)
  # Without an entry the key was deleted.
  KeyChange = Value.define(:key, :entry)
  ServiceChange = Value.define(:kind, :instance)
end
