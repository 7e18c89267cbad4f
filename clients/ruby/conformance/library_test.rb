# frozen_string_literal: true

# What the scenarios cannot ask of every language: forks, threads, interrupts and secrets.

require 'minitest/autorun'
require 'timeout'
require 'grapevine/testing'

# Uses one real daemon for all tests.
class LibraryTest < Minitest::Test
  DEADLINE_SECONDS = 40
  GROUP = Grapevine::TestGroup.new
  Minitest.after_run { GROUP.close }

  # Collects what a client logs.
  class Log < Queue
    alias warn push
  end

  def setup
    @log = Log.new
    @client = GROUP.client(logger: @log)
    @other = GROUP.client
  end

  def teardown = [@client, @other].each(&:close)
  def run = Timeout.timeout(2 * DEADLINE_SECONDS) { super }

  # Forks at once. The child works after the block, and the test fails if the work does.
  def with_child(work)
    IO.pipe do |reader, writer|
      child = fork do
        Timeout.timeout(DEADLINE_SECONDS) { reader.read(1) && work.call }
        exit!(0)
      rescue Minitest::Assertion, StandardError => e
        warn e.full_message
      ensure
        exit!(1)
      end
      yield if block_given?
    ensure
      writer.write('!')
      assert_predicate Process.wait2(child).last, :success?
    end
  end

  def in_child(&work) = with_child(work)
  def eventually = (sleep 0.01 until yield)
  def ports(name) = @other.request(:get, "services/#{name}")['instances'].map { _1['port'] }

  def answer_once(server, status)
    peer = server.accept
    peer.gets("\r\n\r\n")
    peer.write("HTTP/1.1 #{status} Any\r\nContent-Length: 3\r\n\r\n#{status}")
    peer.close
  end

  def test_the_caller_of_the_readme_passes_over_a_busy_instance
    TCPServer.open('127.0.0.1', 0) do |server|
      %w[a b].each { @client.register('web', id: _1, address: '127.0.0.1', port: server.addr[1]) }
      eventually { ports('web').size == 2 }
      Thread.new { [503, 200].each { answer_once(server, _1) } }
      variables = { 'GRAPEVINE_STATE' => GROUP.states.first }
      assert_equal "200\n", IO.popen([variables, 'ruby', "#{__dir__}/caller.rb"], &:read)
    end
  end

  def sockets
    Dir['/proc/self/fd/*'].filter_map do |path|
      File.readlink(path)[/\Asocket:.*/]
    rescue Errno::ENOENT
      nil # It was closed meanwhile.
    end
  end

  def test_a_child_keeps_no_connection_of_its_parent
    before = sockets
    @client.register('kept', port: 1)
    refute_empty sockets - before
    in_child { assert_empty sockets - before }
    assert_equal [1], ports('kept')
    assert_empty @log
  end

  def test_each_process_gets_the_answers_to_its_own_requests
    %w[a b].each { |key| @client.put(key, '') }
    reading = Thread.new { Array.new(300) { @client.get('a').key }.uniq }
    in_child { 100.times { assert_equal 'b', @client.get('b').key } }
    assert_equal ['a'], reading.value
  end

  def test_a_lookup_in_a_child_is_current_at_its_first_read_and_follows_changes
    lookup = @client.lookup('db')
    work = lambda do
      ports = lookup.instances.map(&:port)
      assert ports == [1] || @log.pop(true).include?('stale') # A busy machine can take 2 seconds.
      @other.register('db', port: 2)
      assert lookup.wait(2)
    end
    with_child(work) { @other.register('db', port: 1) && lookup.wait }
  end

  def test_parent_and_child_both_get_the_later_events
    news = @client.subscribe('news')
    %w[read unread].each { |text| @other.publish('news', text) }
    assert_equal 'read', news.pop.text
    read = -> { assert_equal %w[unread later], news.first(2).map(&:text) }
    with_child(read) { @other.publish('news', 'later') && read.call }
  end

  def test_a_child_cannot_change_the_instance_or_answer_the_queries_of_its_parent
    registration = @client.register('web', port: 1)
    handler = @client.serve('who') { 'parent' }
    work = lambda do
      assert_raises(Grapevine::Closed) { registration.report(:critical) }
      assert_raises(Grapevine::Closed) { registration.drain }
      assert_empty @client.ready.ask('who', timeout: 0.2).answers
      [registration, @client].each(&:close)
    end
    with_child(work) { handler.close }
    assert_equal [1], ports('web')
  end

  def test_the_exit_of_a_child_deregisters_only_its_own_instances
    @client.register('exit', port: 1)
    Process.wait(fork { @client.register('exit', port: 2) })
    eventually { ports('exit') == [1] }
    assert_equal 0, @other.request(:get, 'status/services/exit')['crashed']
  end

  def test_an_instance_ends_with_its_process_while_a_child_lives
    IO.pipe do |reader, writer|
      in_child do
        writer.close
        @client.register('orphan', port: 1)
        fork { @client.register('orphan', port: 2) && reader.read.then { exit!(0) } }
      end
      eventually { ports('orphan') == [2] }
    end
  end

  def test_a_fork_beside_a_busy_thread_leaves_no_lock_held
    change = -> { @client.register('busy', id: "p#{Process.pid}") { @client.members } }
    is_over = false
    busy = Thread.new { change.call until is_over }
    10.times { with_child(change) }
    is_over = true
    busy.join
  end

  def test_close_ends_all_waits_and_leaves_no_thread_or_socket
    before = [Thread.list, sockets]
    subscription = @client.subscribe('silent')
    lookup = @client.lookup('nothing')
    waiting = [Thread.new { subscription.to_a }, Thread.new { lookup.each_change.to_a }]
    @client.close
    assert_empty waiting.each(&:join).first.value
    eventually { (Thread.list - before.first).empty? }
    assert_empty sockets - before.last
  end

  def test_close_ends_a_request_that_gets_no_answer
    TCPServer.open('127.0.0.1', 0) do |server|
      client = Grapevine::Client.new(url: "http://127.0.0.1:#{server.addr[1]}", timeout: 600)
      asking = Thread.new { assert_raises(Grapevine::Closed) { client.members } }
      connection = server.accept
      client.close
      asking.join
      connection.close
    end
  end

  def test_a_handler_can_close_its_client
    @client.serve('stop') { @client.close }
    @other.ask('stop', timeout: 0.2)
    assert_match(/the client is closed/, @log.pop)
  end

  def test_a_handler_refuses_the_65th_query_at_a_time
    gate = Queue.new
    @client.serve('slow') { gate.pop }
    @other.ask('slow', timeout: 0.01) while @log.empty?
    assert_match(/64 are running/, @log.pop)
    eventually { gate.num_waiting == 64 }
    gate.close
  end

  def test_an_interrupted_request_does_not_leave_its_answer_to_the_next
    gate = Queue.new
    @client.serve('late') { gate.pop }
    assert_raises(Timeout::Error) { Timeout.timeout(0.1) { @client.ask('late', timeout: 30) } }
    gate.close
    assert_equal ['d0'], @client.members.map(&:name)
  end

  def test_an_error_from_a_trap_does_not_repeat_the_interrupted_request
    server = TCPServer.new('127.0.0.1', 0)
    client = Grapevine::Client.new(url: "http://127.0.0.1:#{server.addr[1]}", overlay: 'test')
    [Grapevine::Refused.new(503, {}), Grapevine::Unavailable.new('not sent')].each do |error|
      previous = trap('USR1') { raise error }
      daemon = Thread.new do
        peer = server.accept
        peer.gets("\r\n\r\n")
        Process.kill('USR1', Process.pid)
        peer.read # Ends when the client closes the connection.
        peer.close
        answer_once(server, 200)
      end
      assert_same error, assert_raises(error.class) { client.request(:post, 'events') }
      assert_equal '200', client.request(:get, 'members')
      daemon.join
    ensure
      trap('USR1', previous)
    end
  ensure
    [client, server].each(&:close)
  end

  def counts(name)
    @other.request(:get, "status/services/#{name}").values_at('available', 'crashed')
  end

  def with_stopped_daemon
    daemon = GROUP.instance_variable_get(:@daemons).first.last.pid
    Process.kill('STOP', daemon)
    eventually { Dir["/proc/#{daemon}/task/*/stat"].all? { File.read(_1).include?(') T ') } }
    yield
  ensure
    Process.kill('CONT', daemon)
  end

  # Interrupts as Timeout does, but only when the call waits.
  def interrupt(receiver, *call)
    thread = Thread.new { assert_raises(Timeout::Error) { receiver.public_send(*call) { nil } } }
    eventually { thread.stop? && thread.backtrace_locations.first.label.match?(/wait|sleep/) }
    thread.raise(Timeout::Error)
    thread.join
  end

  def test_an_interrupt_ends_every_call_and_keeps_the_stream
    client = GROUP.client(timeout: 600, logger: @log)
    kept, closed, drained = [1, 2, 3].map { |port| client.register('hung', port:) }
    news = client.subscribe('hung')
    lookup = client.lookup('hung').tap { _1.wait(3) }
    with_stopped_daemon do
      [[closed, :close], [drained, :drain], [kept, :report, :passing], [kept, :wait_for_drain],
       [news, :pop], [lookup, :wait, 9], [client, :ready], [client, :members]]
        .each { interrupt(*_1) }
      %i[subscribe serve publish ask get entries register].each { interrupt(client, _1, 'hung') }
      interrupt(client, :lookup, 'new')
      assert client.lookup('hung').pick
    end
    client.ready
    eventually { counts('hung') == [1, 0] }
    with_stopped_daemon { interrupt(client, :close) }
    eventually { counts('hung') == [0, 0] }
    assert_empty Array.new(@log.size) { @log.pop }.grep(/trying again/)
  end

  def test_a_second_close_of_a_lookup_does_not_affect_an_equal_one
    first, second = Array.new(2) { @client.lookup('twice') }
    first.close.close
    assert_raises(Grapevine::Closed) { first.call { flunk } }
    @other.register('twice')
    assert second.wait
  end

  def test_a_forked_publisher_sends_nothing_twice
    events = @other.ready.subscribe('bulk')
    @client.publisher do |publisher|
      assert_raises(ArgumentError) { publisher.publish('t' * 129) }
      publisher.publish('bulk', 'parent')
      with_child(-> { publisher.publish('bulk', 'child').flush }) { publisher.flush }
    end
    assert_equal %w[parent child], events.first(2).map(&:text)
  end

  def test_the_end_of_a_program_flushes_its_publisher
    events = @other.ready.subscribe('last')
    program = 'Grapevine::Client.new.publisher.publish("last", "word")'
    assert system({ 'GRAPEVINE_STATE' => GROUP.states.first }, 'ruby', '-rgrapevine', '-e', program)
    assert_equal 'word', events.first.text
  end

  def test_the_end_of_a_child_flushes_its_publisher
    events = @other.ready.subscribe('result')
    publisher = @client.publisher
    Process.wait(fork { publisher.publish('result', 'child') })
    assert_equal 'child', events.first.text
  end

  def test_a_logger_can_publish_during_an_outage
    Grapevine::Client.open(state: File::NULL, timeout: 0.2, logger: @log) do |client|
      publisher = client.publisher
      lock = Mutex.new
      @log.define_singleton_method(:warn) do |line|
        lock.synchronize { publisher.publish('logs', line) }
        push(line) if line.include?('not published')
      rescue Grapevine::Closed
        nil # The test is over.
      end
      6.times { @log.warn('x' * (1 << 20)) }
      assert_match(/the events 0 to/, @log.pop)
    end
  end

  def test_a_blocked_logger_gets_1024_lines_and_a_note
    gate = Queue.new
    @log.define_singleton_method(:warn) { |line| push(line) && gate.pop }
    log = Grapevine.const_get(:Log).new(@log)
    Grapevine.const_get(:Support).thread('test') do
      log.add('first')
      @log.pop
      1026.times { log.add(_1) }
    end.join
    gate.close
    assert_match(/1023.*dropped/, Array.new(1025) { @log.pop }.last(2).join)
    log.flush
    assert_empty @log
  end

  def test_a_value_must_be_a_string
    [true, 42, nil, { id: 7 }].product(%i[put publish ask]) do |value, call|
      error = assert_raises(TypeError) { @client.public_send(call, 'k', value) }
      assert_match(/pass a String/, error.message)
    end
  end

  def test_the_first_write_deletes_old_lists_but_no_saved_keys
    Dir.mktmpdir do |folder|
      files = %w[json keys].map { "#{folder}/#{'a' * 64}.#{_1}" }
      files.each { File.write(_1, '') && File.utime(0, 0, _1) }
      @other.register('swept', port: 1)
      with_lists(folder) { in_child { @client.lookup('swept').wait } }
      assert_equal([false, true], files.map { File.exist?(_1) })
    end
  end

  def test_an_outbox_is_bounded
    { 'x' * 64 => 1024, 'x' * 1024 => 128 }.each do |entry, first_batch|
      outbox = Grapevine.const_get(:Outbox).new
      outbox.add(entry) while outbox.fits?(entry)
      assert_equal [1 << 20, first_batch], [outbox.added_count * entry.size, outbox.take.size]
    end
    outbox = Grapevine.const_get(:Outbox).new
    0.step(2048, 2) { outbox.add_failure(Grapevine::PublishFailure.new(first: _1, last: _1)) }
    failure = outbox.take_failures.last
    assert_equal [2046, 2048, true], [failure.first, failure.last, failure.sent?]
  end

  def test_a_failure_counts_for_ten_seconds_or_until_the_instance_has_left
    balancer = Grapevine.const_get(:Balancer).new
    both = %w[a b].to_h { |id| ["/#{id}", Grapevine::Instance.new(id:, weight: 1)] }
    picks = ->(now) { Array.new(200) { balancer.pick(now).id }.uniq.sort }
    balancer.update(both)
    balancer.failed(both['/a'], 0)
    assert_equal [%w[b], %w[a b]], [9.99, 10].map(&picks)
    balancer.failed(both['/a'], 10)
    [both.except('/a'), both].each { |list| balancer.update(list) }
    assert_equal %w[a b], picks[11]
  end

  def with_lists(setting)
    before = ENV.fetch('GRAPEVINE_LISTS', nil)
    ENV['GRAPEVINE_LISTS'] = setting
    yield
  ensure
    ENV['GRAPEVINE_LISTS'] = before
  end

  # Yields the file of a list, and a state folder whose daemon is away.
  def with_saved_list
    Dir.mktmpdir do |folder|
      File.symlink(GROUP.states.first, state = "#{folder}/state")
      @other.register('saved', port: 1)
      with_lists("#{folder}/lists") do
        Grapevine::Client.open(state:) { _1.lookup('saved').wait }
        File.delete(state)
        yield Dir["#{folder}/lists/*"].first, state
      end
    end
  end

  def saved_ports(state)
    Grapevine::Client.open(state:, logger: @log) { _1.lookup('saved').instances.map(&:port) }
  end

  def test_a_saved_list_has_at_most_16_mib
    with_saved_list do |file, state|
      assert_equal 0o600, File.stat(file).mode & 0o777
      File.write(file, File.read(file).ljust(16 << 20))
      assert_equal [1], saved_ports(state)
      File.write(file, ' ', mode: 'a')
      assert_empty saved_ports(state)
    end
  end

  def test_a_damaged_list_is_logged_and_not_used
    with_saved_list do |file, state|
      [File.read(file).chop, '[]', '{"instances": [{"id": 7}]}'].each do |text|
        File.write(file, text)
        assert_empty saved_ports(state)
        assert_equal 1, Array.new(@log.size) { @log.pop }.grep(/cannot use saved lists/).size
      end
    end
  end

  def test_lists_can_be_switched_off
    with_saved_list do |_, state|
      with_lists('off') do
        assert_empty saved_ports(state)
        assert @client.lookup('saved').wait
        refute_path_exists 'off'
      end
    end
  end

  def test_the_use_of_a_saved_list_renews_its_file
    with_saved_list do |file, state|
      File.utime(Time.now, Time.now - 3000, file)
      assert_equal [1], saved_ports(state)
      assert_operator Time.now - File.mtime(file), :<, 3000
    end
  end

  def test_an_exception_in_the_block_of_an_instance_is_a_crash
    assert_raises(KeyError) { @client.register('fails') { {}.fetch(:key) } }
    eventually { @other.request(:get, 'status/services/fails')['crashed'] == 1 }
  end

  def test_a_block_gets_items_until_it_breaks
    @client.publish('block', "\xFF")
    assert_equal "\uFFFD", @client.subscribe('block', from_oldest: true) { |item| break item.text }
    assert_nil @client.subscribe('block').pop(timeout: 0.01)
  end

  def test_wrong_arguments_fail_before_they_are_sent
    assert_raises(ArgumentError) { @client.register('web', tags: ["\xFF"]) }
    assert_raises(ArgumentError) { @client.request(:get, "members\r\nx: y") }
    assert_raises(ArgumentError) { Grapevine::Client.new(state: 'none', token: "a\nb") }
  end

  def test_a_topic_is_sent_as_utf8
    events = @client.subscribe('é')
    [:é, 'é'.b, 'é'.encode('ISO-8859-1')].each do |topic|
      assert_equal @client.publish(topic), events.pop.id
    end
    ["\xFF", { id: 7 }].each { |topic| assert_raises(ArgumentError) { @client.publish(topic) } }
  end

  def test_a_raw_value_must_have_its_stated_size
    raw = Grapevine.const_get(:RawState)
    head = '{"type": "value", "value_bytes": 2}'
    assert_equal "a\n", raw.parse("#{head}\na\n".b)['value']
    ['', "\na", "\nabc"].each { |rest| assert_raises(IOError) { raw.parse((head + rest).b) } }
  end

  def test_a_key_that_came_and_went_between_two_reports_is_no_change
    keys = @client.follow('brief/')
    @client.put('brief/gone', '')
    @client.delete('brief/gone')
    @client.put('brief/kept', '')
    eventually { keys.entries.map(&:key) == ['brief/kept'] }
    assert_equal ['brief/kept'], keys.changes.map(&:key)
    assert_empty keys.changes(timeout: 0)
  end

  def test_inspect_shows_no_token
    refute_includes Grapevine::Client.new(state: 'none', token: 'gv_secret').inspect, 'gv_secret'
  end

  def test_a_trusted_certificate_must_have_the_name_of_the_host
    Dir.mktmpdir do |folder|
      system(*%w[openssl req -x509 -newkey ed25519 -nodes -keyout key -out pem -subj /CN=other],
             chdir: folder, err: File::NULL, exception: true)
      context = OpenSSL::SSL::SSLContext.new
      context.add_certificate(OpenSSL::X509::Certificate.new(File.read("#{folder}/pem")),
                              OpenSSL::PKey.read(File.read("#{folder}/key")))
      TCPServer.open('127.0.0.1', 0) do |server|
        accepting = Thread.new { OpenSSL::SSL::SSLServer.new(server, context).accept }
        client = Grapevine::Client.new(url: "https://127.0.0.1:#{server.addr[1]}",
                                       ca_file: "#{folder}/pem")
        asking = Thread.new { assert_raises(Grapevine::Closed) { client.members } }
        assert_empty read_to_end(accepting.value)
        client.close
        asking.join
      end
    end
  end

  def read_to_end(connection)
    connection.readpartial(1)
  rescue EOFError, OpenSSL::SSL::SSLError, Errno::ECONNRESET
    ''
  ensure
    connection.close
  end
end
