# frozen_string_literal: true

require 'io/wait'
require 'ipaddr'
require 'json'
require 'monitor'
require 'openssl'
require 'set'
require 'socket'
require 'uri'

%w[values support log hooks discovery port_owner connection http session stream parts registration
   balancer owners saved_list lookup followed_keys batch item_parser outbox sender publisher
   loss_log raw_state client].each do |file|
  require_relative "grapevine/#{file}"
end

# The client of the Grapevine gossip daemon. Begin with Client.open. All times are seconds.
module Grapevine
  private_constant :Support, :Hooks, :PrivateSocket, :Discovery, :Connection, :Http, :Session
  private_constant :PortOwner, :Stream, :Link, :Balancer, :Owners, :SavedList, :SharedList
  private_constant :Batch, :ItemParser, :Outbox, :Sender, :Log, :LossLog, :RawState
end
