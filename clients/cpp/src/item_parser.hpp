#pragma once

#include <utility>

#include "wire.hpp"

namespace grapevine::detail {

/// Splits the stream of a session into items. The connection limits what is buffered.
class ItemParser {
public:
    /// Calls `take(item, entries)` for each complete line, and erases that from `text`. A line
    /// without data is null, and only a batch has entries.
    template <typename Take>
    void consume(std::string& text, const Take& take) {
        std::string_view rest = text;
        while (item_ || read_line(rest)) {
            const Json item(*item_);
            const std::size_t size = item["type"].text() == "batch" ? item["bytes"].number() : 0;
            if (size > rest.size()) break;
            take(item, rest.substr(0, size));
            rest.remove_prefix(size);
            item_.reset();
        }
        text.erase(0, text.size() - rest.size());
    }

private:
    bool read_line(std::string_view& rest) {
        const std::size_t end = rest.find('\n', std::exchange(searched_bytes_, rest.size()));
        if (end == std::string_view::npos) return false;
        item_.emplace(rest.starts_with("data: ") ? parse(rest.substr(6, end - 6)) : json::value());
        rest.remove_prefix(end + 1);
        searched_bytes_ = 0;
        return true;
    }

    std::optional<json::value> item_;  ///< It waits for its entries.
    std::size_t searched_bytes_ = 0;
};

}  // namespace grapevine::detail
