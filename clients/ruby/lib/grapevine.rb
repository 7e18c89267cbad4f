# frozen_string_literal: true

require 'io/wait'
require 'json'
require 'monitor'
require 'openssl'
require 'socket'
require 'uri'

%w[values support hooks discovery connection http session parts services client].each do |file|
  require_relative "grapevine/#{file}"
end

# The client of the Grapevine gossip daemon. Begin with Client.open. All times are seconds.
module Grapevine
  private_constant :Support, :Hooks, :PrivateSocket, :Discovery, :Connection, :Http, :Session
end
