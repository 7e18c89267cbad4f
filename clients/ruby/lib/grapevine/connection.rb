# frozen_string_literal: true

module Grapevine
  # One connection with HTTP/1.1. Net::HTTP has no Unix sockets, and cannot leave a connection
  # to the parent of a fork. One thread uses it; only `cut` is for others.
  class Connection
    include Support::Opaque

    ERRORS = [IOError, SystemCallError, SocketError, OpenSSL::SSL::SSLError].freeze
    HEAD_BYTES_MAX = 64 << 10
    READ_BYTES_MAX = 64 << 10
    IDLE_SECONDS_MAX = 30 # The daemon closes a connection after 60.

    attr_reader :endpoint
    attr_writer :deadline

    def initialize(endpoint)
      @endpoint = endpoint
      @buffer = String.new
      @scratch = String.new
    end

    def open? = !@io.nil?

    # Whether the last request was written completely. Otherwise it has had no effect.
    def sent? = @is_sent

    def open(discovery)
      return @io = connect(Addrinfo.unix(endpoint.socket)) if endpoint.socket

      uri = endpoint.uri
      socket = connect_to_any(Addrinfo.getaddrinfo(uri.hostname, uri.port, nil, :STREAM))
      PortOwner.check(socket, endpoint.daemon_user) if endpoint.daemon_user
      socket.setsockopt(:TCP, :NODELAY, true)
      @io = uri.scheme == 'https' ? secure(socket, uri.hostname, discovery.tls_context) : socket
    end

    # Sends a request, and returns the status of the answer.
    def request(method, path, body, media_type)
      uri = endpoint.uri
      login = "Authorization: Bearer #{endpoint.token}\r\n" if endpoint.token
      head = "#{method} #{uri&.path}#{path} HTTP/1.1\r\n" \
             "Host: #{uri ? "#{uri.host}:#{uri.port}" : 'localhost'}\r\n#{login}" \
             "Accept: application/json\r\nContent-Type: #{media_type}\r\n" \
             "Content-Length: #{body.bytesize}\r\n\r\n"
      write(head.b << body.b)
      read_head(method)
    end

    # A header of the last answer. The name and the result are in lower case.
    def header(name)
      return unless (start = @head.index("\r\n#{name}:"))

      start += name.size + 3
      @head[start...@head.index("\r\n", start)].strip
    end

    # Yields the bytes of the body as they arrive.
    def read_body(&block)
      if @length
        read_exactly(@length, &block)
      elsif header('transfer-encoding')
        read_chunks(&block)
      else
        yield take(@buffer.bytesize) while !@buffer.empty? || fill
      end
      @idle_since = Support.now
    end

    # An idle connection that is readable was closed by the other side.
    def reusable?
      header('connection') != 'close' && Support.now - @idle_since < IDLE_SECONDS_MAX &&
        !@socket.wait_readable(0)
    end

    def cut
      @is_cut = true
      @socket&.cut
    end

    def close
      @socket&.cut # A fork during `close` could leave a copy in the child.
      @socket&.close
    end

    private

    def connect_to_any(addresses)
      connect(addresses.shift)
    rescue SystemCallError
      close
      addresses.empty? ? raise : retry
    end

    def connect(address)
      @socket = PrivateSocket.new(address.afamily)
      @socket.tap { patiently { @socket.connect_nonblock(address, exception: false) } }
    end

    def secure(socket, host, context)
      tls = OpenSSL::SSL::SSLSocket.new(socket, context)
      tls.hostname = host unless host.match?(/:|\A[\d.]+\z/)
      patiently { tls.connect_nonblock(exception: false) }
      tls.post_connection_check(host)
      tls
    end

    # Repeats a call that does not block until it has a result.
    def patiently
      until @is_cut
        result = yield
        return result unless result.is_a?(Symbol)

        left = @deadline - Support.now
        raise Errno::ETIMEDOUT unless left.positive? && @socket.public_send(result, left)
      end
      raise IOError, 'the connection was ended'
    end

    def write(bytes)
      @is_sent = false
      until bytes.empty?
        count = patiently { @io.write_nonblock(bytes, exception: false) }
        bytes = bytes.byteslice(count..)
      end
      @is_sent = true
    rescue Errno::EPIPE, Errno::ECONNRESET
      nil # The daemon refuses a large body without reading it. Its answer may be readable.
    end

    def read_head(method)
      @head = read_until("\r\n\r\n").downcase
      status = @head[%r{\Ahttp/1\.[01] (\d{3})}, 1]&.to_i
      raise IOError, 'the answer is not HTTP' unless status

      @length = status == 204 || method == 'HEAD' ? 0 : header('content-length')&.to_i
      status
    end

    def read_chunks(&block)
      while (size = read_until("\r\n").to_i(16)).positive?
        read_exactly(size, &block)
        read_until("\r\n")
      end
      nil until read_until("\r\n").empty?
    end

    def read_exactly(count)
      while count.positive?
        fill! if @buffer.empty?
        piece = take(count)
        count -= piece.bytesize
        yield piece
      end
    end

    def read_until(mark)
      until (index = @buffer.index(mark))
        raise IOError, 'the answer is not HTTP' if @buffer.bytesize > HEAD_BYTES_MAX

        fill!
      end
      take(index + mark.size).delete_suffix(mark)
    end

    def take(count) = @buffer.slice!(0, count)
    def fill! = fill || raise(EOFError, 'the connection was lost')
    def fill = patiently { receive }&.then { |bytes| @buffer << bytes }
    def receive = @io.read_nonblock(READ_BYTES_MAX, @scratch, exception: false)
  end
end
