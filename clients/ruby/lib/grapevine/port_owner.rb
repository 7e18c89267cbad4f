# frozen_string_literal: true

module Grapevine
  # Keeps the daemon's token from another user's program that has taken the daemon's port.
  module PortOwner
    LISTENING = '0A'

    module_function

    def check(socket, daemon_user)
      return unless local?(socket)

      stranger = (users_of_peer(socket) - [daemon_user, 0, Process.euid]).first
      return unless stranger

      raise Unavailable, "the daemon's port belongs to the user #{stranger}, but its state " \
                         "folder to the user #{daemon_user}, so the token is not sent; " \
                         'stop that program and start the daemon'
    end

    def local?(socket)
      host = place_of(socket.remote_address).first
      host.loopback? || host == place_of(socket.local_address).first ||
        Socket.ip_address_list.any? { |own| place_of(own).first == host }
    end

    def users_of_peer(socket)
      host, port = place_of(socket.remote_address)
      rows_with(port).filter_map do |row|
        address, local_port = parse(row[1])
        next unless local_port == port && (address.to_i.zero? || address == host)

        # A program can close its listener as soon as it has accepted our connection.
        row[7].to_i if row[3] == LISTENING || parse(row[2]) == place_of(socket.local_address)
      end
    end

    def rows_with(port)
      %w[tcp tcp6].flat_map do |name|
        File.readlines("/proc/net/#{name}").grep(/:#{format('%04X', port)} /).map(&:split)
      rescue Errno::ENOENT
        []
      end
    end

    # The kernel prints an address as words of 32 bits, in the byte order of the host.
    def parse(text)
      digits, port = text.split(':')
      [IPAddr.new_ntoh(digits.scan(/.{8}/).map(&:hex).pack('L*')).native, port.hex]
    end

    def place_of(address) = [IPAddr.new(address.ip_address[/[^%]+/]).native, address.ip_port]
  end
end
