# frozen_string_literal: true

module Grapevine
  # The response to a read of the key-value store with `raw=1`: a line of JSON, then the bytes of
  # its values.
  module RawState
    WRONG_SIZE = 'the values of the response have a wrong size'

    # Returns the JSON of an entry or a page. An entry of the type value gets its bytes as 'value'.
    def self.parse(body)
      offset = (body.index("\n") or raise IOError, 'the response is not raw') + 1
      head = JSON.parse(body.byteslice(0, offset))
      head.fetch('entries') { [head] }.each do |data|
        next unless data['type'] == 'value'

        size = data['value_bytes'] or raise IOError, WRONG_SIZE
        data['value'] = body.byteslice(offset, size)
        offset += size
      end
      offset == body.bytesize ? head : raise(IOError, WRONG_SIZE)
    end
  end
end
