# frozen_string_literal: true

module Grapevine
  # Finds the daemon and the token in the options, the environment and the daemon's files.
  class Discovery
    include Support::Opaque

    SYSTEM_SOCKET = '/run/grapevine/api.sock'

    # Has either `socket`, a path, or `uri`. The user is known for the token of a state folder.
    Endpoint = Struct.new(:socket, :uri, :token, :daemon_user) do
      def inspect = "#<Endpoint #{socket || uri}>"
    end

    attr_reader :overlay

    def initialize(overlay: nil, url: nil, token: nil, token_file: nil, state: nil, ca_file: nil)
      variable = ->(name) { ENV["GRAPEVINE_#{name}"].to_s[/.+/m] unless state }
      @overlay = overlay || ENV['GRAPEVINE_OVERLAY'].to_s[/.+/m]
      @state = state || variable['STATE']
      @token_file = token_file || variable['TOKEN_FILE']
      @token = token || (variable['TOKEN'] unless token_file)
      raise ArgumentError, 'the token has spaces or other wrong characters' if wrong?(@token)

      @url = url || variable['URL']
      @place = @url&.then { |text| place_of(text.to_s) }
      @trust = (ca_file || variable['CA'])&.then { |path| trust_of(path.to_s) }
    end

    # Reads the files again.
    def find
      credentials = @token ? [@token] : @token_file && credentials_of(@token_file)
      return Endpoint.new(*@place, *credentials) if @place

      folders.each do |folder|
        next unless (run = read_run(folder))
        return Endpoint.new(run['socket'], nil, *credentials) unless run['socket'].to_s.empty?

        address = run['http'].to_s.sub(/\A(0\.0\.0\.0|\[::\]):/, '127.0.0.1:')
        uri = URI("#{run['tls'] ? 'https' : 'http'}://#{address}")
        return Endpoint.new(nil, uri, *(credentials || credentials_of("#{folder}/token")))
      end
      return Endpoint.new(SYSTEM_SOCKET, nil, *credentials) if !@state && File.exist?(SYSTEM_SOCKET)

      raise Unavailable, "no readable run.json in #{folders.join(' or ')}; " \
                         "start 'grapevine agent', or set GRAPEVINE_URL"
    end

    # What is configured, with the present token of the file.
    def identity = [@url, @state, @overlay, @token || (@token_file && read_token(@token_file))]

    # It verifies the chain of certificates. The connection verifies the name of the host.
    def tls_context
      OpenSSL::SSL::SSLContext.new.tap do |context|
        context.set_params({ verify_hostname: false, cert_store: @trust }.compact)
      end
    end

    private

    def wrong?(token) = token && !token.b.match?(/\A[!-~]+\z/)

    def place_of(url)
      return [url.delete_prefix('unix:'), nil] if url.match?(/\Aunix:./)

      uri = URI(url.sub(%r{/+\z}, ''))
      raise URI::InvalidURIError unless uri.is_a?(URI::HTTP) && !uri.host.to_s.empty?

      [nil, uri]
    rescue URI::InvalidURIError
      raise ArgumentError, "'#{url}' is no URL of a daemon; write http://HOST:PORT or unix:PATH"
    end

    def trust_of(path)
      OpenSSL::X509::Store.new.add_file(path)
    rescue OpenSSL::X509::StoreError
      raise ArgumentError, "cannot read a certificate from #{path}; name a PEM file"
    end

    def folders
      return [@state] if @state

      home = ENV['XDG_STATE_HOME'].to_s[/.+/m] || "#{ENV.to_h['HOME']}/.local/state"
      ["#{home}/grapevine", '/var/lib/grapevine']
    end

    def read_run(folder)
      Hash.try_convert(JSON.parse(File.binread("#{folder}/run.json")))
    rescue SystemCallError, JSON::ParserError
      nil # No daemon of ours runs there.
    end

    def credentials_of(path)
      token = read_token(path)
      stores = [path, File.realpath(path)].map { |file| "#{File.dirname(file)}/state.db" }
      [token, stores.find { |store| File.exist?(store) }&.then { |store| File.stat(store).uid }]
    rescue SystemCallError => e
      raise Unavailable, "cannot read the token: #{e.message}"
    end

    def read_token(path)
      token = Support.text(File.binread(path)).delete_prefix("\uFEFF").strip
      return token unless wrong?(token)

      raise Unavailable, "#{path} has no token; write the token into it, and nothing else"
    end
  end
end
