# frozen_string_literal: true

module Grapevine
  # An item `batch` of a subscription, and the format of its entries (docs/reference/batches.md).
  # It makes events and cursors only when they are asked for.
  class Batch
    HEAD_BYTES = 5

    def self.entry(topic, payload)
      [topic.bytesize, payload.bytesize, topic, payload].pack('CNa*a*')
    end

    # Returns topics and payloads in turns.
    def self.split(bytes)
      fields = []
      offset = 0
      while offset + HEAD_BYTES <= bytes.bytesize
        topic_bytes, payload_bytes = bytes.unpack('CN', offset:)
        fields << bytes.byteslice(offset += HEAD_BYTES, topic_bytes).force_encoding(Encoding::UTF_8)
        fields << bytes.byteslice(offset += topic_bytes, payload_bytes)
        offset += payload_bytes
      end
      offset == bytes.bytesize ? fields : raise(IOError, 'a batch is malformed')
    end

    def initialize(item, bytes)
      @item = item
      @fields = Batch.split(bytes)
      @publisher, @sequence, @time = item.values_at('publisher', 'sequence', 'published_at_ms')
      @channel = item['channel'].to_i
      @id_prefix = "#{@publisher}-#{item['epoch']}-"
      @id_suffix = @channel.zero? ? '' : "-#{@channel}"
      @taken_count = 0
    end

    def finished? = 2 * @taken_count == @fields.size

    # The next event, or nil if only entries of other topics were left.
    def take
      until finished?
        index = @taken_count
        @taken_count += 1
        next if (topic = @fields[2 * index]).empty?

        sequence = @sequence + index
        return Event.allocate.fill("#{@id_prefix}#{sequence}#{@id_suffix}", topic,
                                   @fields[(2 * index) + 1], @publisher.dup, sequence, @time)
      end
    end

    # The entries of the cursor that have changed so far.
    def cursor
      return if @taken_count.zero?

      [@item['cursor'], "at:#{@item['life']}-#{@item['offset'] + @taken_count}",
       "#{@id_prefix}#{@channel}:#{@sequence + @taken_count - 1}"].join(',').delete_prefix(',')
    end
  end
end
