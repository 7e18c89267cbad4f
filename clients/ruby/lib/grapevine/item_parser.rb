# frozen_string_literal: true

module Grapevine
  # Splits the stream of a session into items.
  class ItemParser
    ITEM_BYTES_MAX = 64 << 20

    def initialize
      @buffer = String.new
      @offset = @searched_bytes = 0
    end

    # Yields the item of each complete line, or nil if the line has no data. An item `batch` waits
    # for its entries, and gets them as a Batch with the key :batch.
    def consume(bytes)
      @buffer << bytes
      while (@item || read_line) && read_entries
        yield @item
        @item = nil
      end
      @buffer = @buffer.byteslice(@offset..) if @offset.positive?
      @offset = 0
      @searched_bytes = @buffer.bytesize
      raise IOError, 'an item is too long' if @buffer.bytesize > ITEM_BYTES_MAX
    end

    private

    def read_line
      return false unless (last = @buffer.index("\n", [@offset, @searched_bytes].max))

      line = take(last + 1 - @offset)
      @item = JSON.parse(line.byteslice(6..)) if line.start_with?('data: ')
      true
    end

    def read_entries
      return true unless @item && @item['type'] == 'batch'
      return false if @offset + @item['bytes'] > @buffer.bytesize

      @item[:batch] = Batch.new(@item, take(@item['bytes']))
    end

    def take(count) = @buffer.byteslice(@offset, count).tap { @offset += count }
  end
end
