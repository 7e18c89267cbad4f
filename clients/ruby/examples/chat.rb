# frozen_string_literal: true

# A chat with presence: ruby chat.rb NAME

require 'grapevine'

abort 'usage: chat.rb NAME' unless ARGV.size == 1
name = ARGV.first
$stdout.sync = true

Grapevine::Client.open do |client|
  messages = client.subscribe('chat.message')
  people = client.lookup('chat')
  Thread.new do
    messages.each do |item|
      print "#{item.is_a?(Grapevine::Event) ? item.text : '* messages may be missing'}\n"
    end
  end
  Thread.new do
    shown = ''
    people.each_change do |instances|
      names = instances.map(&:id).sort.join(', ')
      print "* here: #{names}\n" unless names == shown
      shown = names
    end
  end
  client.register('chat', id: name)
  $stdin.each_line(chomp: true) { |line| client.publish('chat.message', "#{name}: #{line}") }
end
