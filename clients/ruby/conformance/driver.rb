# frozen_string_literal: true

# Obeys the lines of the conformance suite.

require 'grapevine'
require 'grapevine/testing'

# Each public method is a verb.
class Driver
  include Grapevine

  def initialize = @parts = {}

  def connect(**given) = @client = Client.new(**given.transform_keys(ca: :ca_file))
  def disconnect = @client&.close
  def ready = @client.ready
  def group_kill(index:) = @group.kill(index)
  def group_close = @group.close
  def spawn(command:) = Process.spawn(*command, close_others: false)
  def request(method:, path:, body: nil) = @client.request(method, path, body)
  def publish(topic:, payload:, **given) = @client.publish(topic, payload, **given)
  def publish_numbers(topic:, **all) = numbers(**all).map { @client.publish(topic, _1) }.uniq.size
  def publisher(part:) = @parts[part] = @client.publisher
  def send(part:, topic:, payload:) = @parts[part].publish(topic, payload)
  def send_numbers(part:, topic:, **all) = numbers(**all).count { @parts[part].publish(topic, _1) }
  def members = @client.members.map { |member| "#{member.name} #{member.status}" }.sort
  def record(member: nil) = @client.record(member)
  def set_record(key:, value:) = @client.set_record(key, value)
  def delete_record(key:) = @client.delete_record(key)
  def get(key:) = describe(@client.get(key))
  def put(key:, payload:, **given) = describe(@client.put(key, payload, **given))
  def add(key:, amount:) = describe(@client.add(key, amount))
  def change_set(key:, **given) = describe(@client.change_set(key, **given))
  def delete(key:) = @client.delete(key)
  def entries(prefix:) = @client.entries(prefix).size
  def list(prefix:) = @client.entries(prefix).map { describe(_1) }
  def set_size(key:, add:) = @client.change_set(key, add:).element_count
  def follow(part:, prefix:) = @parts[part] = @client.follow(prefix)
  def text(part:, key:) = @parts[part].text(key, 'none')
  def copy(part:) = @parts[part].entries.map { describe(_1) }
  def changes(part:) = @parts[part].changes.map { describe(_1) }
  def register(part:, name:, **given) = @parts[part] = @client.register(name, **given)
  def lookup(part:, name:, **given) = @parts[part] = @client.lookup(name, **given)
  def next(part:) = describe(@parts[part].first)
  def cursor(part:) = @parts[part].cursor
  def report(part:, status:, output: '') = @parts[part].report(status, output)
  def wait_for_drain(part:) = @parts[part].wait_for_drain
  def close(part:) = @parts[part].close
  def drain(part:, wait:) = @parts[part].drain(wait)
  def wait(part:, count:) = @parts[part].wait(count)

  def subscribe(part:, topics: nil, **given)
    @parts[part] = @client.subscribe(*[topics].compact, **given)
  end

  def instances(part:) = @parts[part].instances.map { describe(_1) }.sort
  def random(part:) = Array.new(500) { describe(@parts[part].random) }.uniq.sort
  def nearest(part:) = Array.new(500) { describe(@parts[part].nearest) }.uniq.sort
  def endpoints(part:) = @parts[part].instances.map { "#{_1.id} #{_1.endpoint} #{_1.url}" }.sort
  def owners(part:, count:) = Array.new(count) { |key| @parts[part].owner("é#{key}").id }
  def pick(part:) = Array.new(500) { describe(@parts[part].pick) }.uniq.sort
  def is_stale(part:) = @parts[part].stale? # rubocop:disable Naming/PredicateName
  def failed(part:, id:) = @parts[part].failed(@parts[part].instances.find { _1.id == id })
  def lookup_each(name:, count:) = count.times.count { @client.lookup(name).pick }
  def call(part:, count: 1, **given) = Array.new(count) { call_once(@parts[part], **given) }.last

  def flush(part:)
    @parts[part].flush
    []
  rescue PublishFailed => e
    e.failures.map { "#{_1.first}-#{_1.last} #{error_text(_1.error)}" }
  end

  def group_start(size:)
    @group = TestGroup.new(size)
    @client = @group.client
    @group.states.first
  end

  def end(how:)
    case how
    when 'return' then throw :return
    when 'signal' then Process.kill('TERM', Process.pid) && sleep
    when 'throw' then raise 'asked to fail'
    else exit 1
    end
  end

  def ask(name:, payload:, **given)
    result = @client.ask(name, payload, **given)
    answers = result.answers.map { |answer| "#{answer.member}: #{latin(answer.payload)}" }
    (answers + result.missing.keys.map { |member| "#{member} is missing" }).sort
  end

  def serve(part:, name:)
    @parts[part] = @client.serve(name) do |query|
      raise 'asked to fail' if query.text == 'fail'

      "#{query.sender} asks ".b + query.payload
    end
  end

  def tally(part:, first:, last:, size:)
    kinds = []
    items = @parts[part].each
    while first <= last
      case (item = items.next)
      in Event if item.text == first.to_s.rjust(size, '0') then first += 1
      in Gap[first: ^first] then first = item.last + 1
      in Missed then nil
      else return kinds << "wrong at #{first}"
      end
      kind = item.class.name.split('::').last.downcase
      kinds << kind unless kinds.last == kind
    end
    kinds
  end

  def drain_readers(part:, **given)
    result = @parts[part].drain(**given)
    { is_confirmed: result.confirmed?,
      readers: result.readers.map { "#{_1.host} #{_1.kind} #{_1.count} #{_1.state}" }.sort,
      behind: result.behind.map(&:host).uniq.sort }
  end

  private

  def call_once(lookup, outcomes:, is_idempotent: false, **given)
    errors = { 'not_sent' => NotSent, 'no_answer' => NoAnswer, 'other' => KeyError,
               'error: no instance' => NoInstance, 'error: unavailable' => Unavailable }
    tried = []
    result = begin
      lookup.call(idempotent: is_idempotent, **given) do |instance|
        outcome = outcomes.fetch(tried.size, outcomes.last)
        tried << describe(instance)
        outcome == 'ok' ? outcome : raise(errors[outcome])
      end
    rescue *errors.values => e
      errors.key(e.class)
    end
    { result:, attempts: tried.size, instances: tried.uniq.size }
  end

  def numbers(first:, last:, size:) = (first..last).map { _1.to_s.rjust(size, '0') }
  def latin(bytes) = bytes.encode('UTF-8', 'ISO-8859-1')

  def describe(value)
    case value
    in nil then 'none'
    in Event[topic:, payload:] then "event #{topic} #{latin(payload)}"
    in Gap[first:, last:] then "gap #{first} #{last}"
    in Missed[reason:] then "missed #{reason}"
    in MemberChange[kind:, member:] then "member #{kind} #{member.name}"
    in RecordChange[changes:]
      "record #{changes.sort.map { |key, text| "#{key}=#{text || 'none'}" }.join(',')}"
    in KeyChange[key:, entry:] then "key #{key} #{describe(entry)}"
    in ServiceChange[kind:, instance:] then "service #{kind} #{describe(instance)}"
    in Instance[id:, host:, port:] then "#{id}@#{host}:#{port}"
    in Entry[type: 'set', elements:] then elements.join(',')
    in Entry[type: 'counter', count:] then count.to_s
    in Entry then latin(value.value)
    end
  end
end

def in_seconds(given)
  given.to_h do |key, value|
    key.end_with?('_ms') ? [key[...-3].to_sym, Rational(value, 1000)] : [key, value]
  end
end

def error_text(error)
  case error
  in Grapevine::Refused then "error: refused #{error.status} #{error.field}".strip
  in Grapevine::Unavailable then error.sent? ? 'error: unknown outcome' : 'error: unavailable'
  in Grapevine::Closed then 'error: closed'
  end
end

def answer(driver, line)
  given = in_seconds(JSON.parse(line, symbolize_names: true))
  given[:checks] &&= given[:checks].map { |check| in_seconds(check) }
  given[:payload] &&= given[:payload].encode('ISO-8859-1').b * (given.delete(:repeat) || 1)
  driver.public_send(given.delete(:do), **given)
rescue Grapevine::Refused, Grapevine::Unavailable, Grapevine::Closed => e
  error_text(e)
rescue ArgumentError => e
  warn e.full_message
  'error: invalid'
end

$stdout.sync = true
driver = Driver.new
catch(:return) { $stdin.binmode.each_line { |line| puts JSON.generate(answer(driver, line)) } }
