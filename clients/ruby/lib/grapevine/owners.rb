# frozen_string_literal: true

module Grapevine
  # Finds the owners of keys among one list of instances, by rendezvous hashing.
  class Owners
    MASK = (1 << 64) - 1

    # The instances are by HOST_ID/ID, and must not change.
    def initialize(instances)
      @instances = instances
    end

    def of(key)
      wanted = hash_of(key)
      owner = nil
      best = -1
      seeds.each do |instance, own_seeds|
        own_seeds.each do |seed|
          next unless (score = scatter(wanted ^ seed)) > best

          best = score
          owner = instance
        end
      end
      owner
    end

    private

    # The part of the scores that does not depend on the key: one seed for each unit of weight.
    def seeds
      @seeds ||= @instances.map do |name, instance|
        own = hash_of(name)
        [instance, Array.new(instance.weight) { |draw| scatter(own + draw) }]
      end
    end

    # One step of splitmix64.
    def scatter(value)
      value = (value + 0x9e3779b97f4a7c15) & MASK
      value = ((value ^ (value >> 30)) * 0xbf58476d1ce4e5b9) & MASK
      value = ((value ^ (value >> 27)) * 0x94d049bb133111eb) & MASK
      value ^ (value >> 31)
    end

    # FNV-1a, scattered.
    def hash_of(text)
      value = 0xcbf29ce484222325
      text.each_byte { |byte| value = ((value ^ byte) * 0x100000001b3) & MASK }
      scatter(value)
    end
  end
end
