# frozen_string_literal: true

module Grapevine
  # The file in which a new client finds the last list of a lookup while its daemon is away.
  # The rules are in clients/conformance/README.md. A failure is logged once, and returns nil.
  class SavedList
    include Support::Opaque

    BYTES_MAX = 16 << 20
    AGE_SECONDS_MAX = 3600
    TOUCH_SECONDS = 60
    MARK_SECONDS = 5

    class << self
      attr_accessor :swept_by # The id of the process that has deleted the old files.
    end

    attr_reader :touch_at # When `touch` is due.

    def initialize(http, wanted)
      @http = http
      @wanted = JSON.generate([wanted['name'], wanted['tags'].uniq.sort_by(&:to_s)])
      @folder = find_folder
      @lock = Mutex.new
      @instances = nil # The daemon's JSON by HOST_ID/ID, once it is known.
      @touch_at = -Float::INFINITY
    end

    # Applies an item of the daemon, and writes or deletes the file.
    def save(item)
      @touch_at = Float::INFINITY
      guarded do
        kept = item['is_whole'] ? {} : @instances.to_h.except(*item['removed'])
        @instances = kept.merge(by_key(item['changed']))
        delete(wait_mark_path) if folder?
        @instances.empty? ? folder? && delete(path) : write
      end
    end

    def erase = save('is_whole' => true, 'changed' => [])

    # Returns the list as an item of the daemon, or nil if there is no recent one.
    def load
      guarded do
        @instances ||= read&.then { |found| by_key(found) }
        { 'is_whole' => true, 'changed' => @instances.values } if @instances&.any?
      end
    end

    # Keeps the file of a list that is in use from becoming too old.
    def touch
      guarded do
        next unless @instances&.any? && Support.now >= @touch_at

        @touch_at = Support.deadline(TOUCH_SECONDS)
        folder? ? File.utime(nil, nil, path) : write
      rescue Errno::ENOENT
        write
      end
    end

    # Says that a process has followed the list until the daemon went.
    def mark_followed = guarded { File.write(mark_path, '') if @instances&.any? && folder? }

    # Says that a process has begun the full wait for a restart, unless a list has just arrived.
    # Appending nothing keeps the time of an earlier mark.
    def mark_waited
      guarded { File.write(wait_mark_path, '', mode: 'a') if !@instances && folder? }
    end

    # The age of that mark, or 0 without one.
    def waited_seconds = guarded { folder? && age(wait_mark_path) } || 0

    # Whether there is a list that may have missed changes.
    def unfollowed?
      guarded { folder? && recent?(path, AGE_SECONDS_MAX) && !recent?(mark_path, MARK_SECONDS) }
    end

    private

    def find_folder
      given = ENV['GRAPEVINE_LISTS'].to_s.sub(%r{(?<=.)/+\z}, '') # A last slash would hide a link.
      return if given == 'off'
      return given unless given.empty?

      "/dev/shm/grapevine-lists-#{Process.euid}" if File.directory?('/dev/shm')
    end

    def guarded(&work)
      @folder && @lock.synchronize(&work)
    rescue SystemCallError, IOError, JSON::JSONError, EncodingError, Unavailable => e
      @http.log_once(:saved_lists, "cannot use saved lists: #{e.message[0, 200]}")
      nil
    end

    def by_key(instances) = instances.to_h { |data| ["#{data['host_id']}/#{data['id']}", data] }
    def old?(status) = Time.now - status.mtime >= AGE_SECONDS_MAX
    def mark_path = "#{path}.followed"
    def wait_mark_path = "#{path}.waited"
    def recent?(file, seconds) = (age(file) || seconds) < seconds

    def age(file)
      Time.now - File.mtime(file)
    rescue Errno::ENOENT
      nil
    end

    # It reads the token each time, because the token can be replaced.
    def path
      facts = ['ruby', *@http.identity, @wanted].map { |fact| fact.to_s.b }
      File.join(@folder, "#{OpenSSL::Digest.hexdigest('SHA256', facts.join("\0"))}.json")
    end

    # Raises if another user could have written into the folder, or could read it.
    def folder?
      status = File.lstat(@folder)
      return true if status.directory? && status.owned? && status.mode.nobits?(0o077)

      raise IOError, "#{@folder} must be a folder of this user with the mode 700"
    rescue Errno::ENOENT
      false
    end

    def read
      return if !folder? || old?(status = File.stat(file = path))
      raise IOError, "#{file} is too large" if status.size > BYTES_MAX

      found = Hash.try_convert(JSON.parse(File.binread(file)))&.[]('instances')
      raise IOError, "#{file} is damaged" unless found.is_a?(Array) && found.all? { instance?(_1) }

      found
    rescue Errno::ENOENT
      nil # No process has saved this list.
    end

    def instance?(data)
      return false unless data.is_a?(Hash)

      fields = data.values_at('id', 'address', 'port', 'weight')
      fields in [String, String, Integer, Integer] and fields.last.positive?
    end

    def write
      @touch_at = Support.deadline(TOUCH_SECONDS)
      make_folder until folder?
      file = path
      delete(file) # A write can fail, and must not leave the old list behind.
      draft = "#{file}.#{Random.urandom(8).unpack1('H*')}"
      File.write(draft, JSON.generate(instances: @instances.values), mode: 'wbx', perm: 0o600)
      File.rename(draft, file)
      sweep unless SavedList.swept_by == Process.pid
    ensure
      delete(draft) if draft
    end

    def make_folder
      Dir.mkdir(@folder, 0o700)
    rescue Errno::EEXIST
      nil # Another process was faster.
    end

    # It spares all but lists: saved keys do not expire, and the folder may have other uses.
    def sweep
      SavedList.swept_by = Process.pid
      Dir.each_child(@folder) do |name|
        file = File.join(@folder, name)
        File.delete(file) if name.b.match?(/\A\h{32,64}\.json/) && old?(File.lstat(file))
      rescue Errno::ENOENT
        next # Another process has renamed or deleted it.
      end
    end

    def delete(file)
      File.delete(file)
    rescue Errno::ENOENT
      nil # It is gone already.
    end
  end
end
