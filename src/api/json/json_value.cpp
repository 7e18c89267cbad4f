#include "api/json/json_value.hpp"

#include <array>
#include <boost/json/basic_parser_impl.hpp>
#include <boost/json/parse.hpp>
#include <fmt/core.h>
#include <memory_resource>
#include <set>
#include <string>
#include <vector>

#include "api/limits.hpp"
#include "api/text.hpp"
#include "base/text/encoding.hpp"

namespace grapevine::api {
namespace {

namespace json = boost::json;

/// Boost.JSON keeps the last of several equal keys, so two readers of one document could differ in
/// what it says. This handler builds nothing; it looks for duplicates while the parser checks the
/// grammar.
class DuplicateFinder {
public:
    static constexpr std::size_t max_object_size = static_cast<std::size_t>(-1);
    static constexpr std::size_t max_array_size = static_cast<std::size_t>(-1);
    static constexpr std::size_t max_key_size = static_cast<std::size_t>(-1);
    static constexpr std::size_t max_string_size = static_cast<std::size_t>(-1);

    /// Path of the first duplicate: "labels.rack"; empty if there is none.
    std::string duplicate;

    bool on_document_begin(boost::system::error_code&) { return true; }
    bool on_document_end(boost::system::error_code&) { return true; }
    bool on_object_begin(boost::system::error_code&) {
        frames_.push_back({std::pmr::set<std::string>(&arena_), {}});
        return true;
    }
    bool on_object_end(std::size_t, boost::system::error_code&) {
        frames_.pop_back();
        return true;
    }
    bool on_array_begin(boost::system::error_code&) { return true; }
    bool on_array_end(std::size_t, boost::system::error_code&) { return true; }
    bool on_key_part(json::string_view part, std::size_t, boost::system::error_code&) {
        key_.append(part.data(), part.size());
        return true;
    }
    bool on_key(json::string_view part, std::size_t, boost::system::error_code& error) {
        key_.append(part.data(), part.size());
        Frame& frame = frames_.back();
        frame.current = std::move(key_);
        key_.clear();
        if (frame.keys.insert(frame.current).second) return true;
        duplicate = path();
        error = json::error::syntax;
        return false;
    }
    bool on_string_part(json::string_view, std::size_t, boost::system::error_code&) { return true; }
    bool on_string(json::string_view, std::size_t, boost::system::error_code&) { return true; }
    bool on_number_part(json::string_view, boost::system::error_code&) { return true; }
    bool on_int64(std::int64_t, json::string_view, boost::system::error_code&) { return true; }
    bool on_uint64(std::uint64_t, json::string_view, boost::system::error_code&) { return true; }
    bool on_double(double, json::string_view, boost::system::error_code&) { return true; }
    bool on_bool(bool, boost::system::error_code&) { return true; }
    bool on_null(boost::system::error_code&) { return true; }
    bool on_comment_part(json::string_view, boost::system::error_code&) { return true; }
    bool on_comment(json::string_view, boost::system::error_code&) { return true; }

private:
    struct Frame {
        std::pmr::set<std::string> keys;
        std::string current;
    };

    [[nodiscard]] std::string path() const {
        std::string text;
        for (const Frame& frame : frames_) {
            if (!text.empty()) text += '.';
            text += frame.current;
        }
        return text;
    }

    std::array<std::byte, 1024> room_{};  ///< So that a small message needs no allocation here.
    std::pmr::monotonic_buffer_resource arena_{room_.data(), room_.size()};
    std::pmr::vector<Frame> frames_{&arena_};
    std::string key_;
};

}  // namespace

Outcome<json::value> parse_json(std::string_view bytes) {
    // RFC 8259, section 8.1, lets a parser ignore the mark.
    const std::string_view text = without_byte_order_mark(bytes);
    json::parse_options options;
    options.max_depth = kJsonDepthMax;
    boost::system::error_code error;
    json::basic_parser<DuplicateFinder> checker(options);
    const std::size_t taken = checker.write_some(false, text.data(), text.size(), error);
    const std::string& duplicate = checker.handler().duplicate;
    if (!duplicate.empty()) {
        return refuse(Refusal::Code::invalid, "the key is there more than once",
                      "give each key once", duplicate);
    }
    if (!error && taken < text.size()) error = json::error::extra_data;
    if (text.empty())
        return refuse(Refusal::Code::invalid, "the body is empty", "send a JSON object");
    if (error == json::error::too_deep) {
        return refuse(Refusal::Code::invalid,
                      fmt::format("the JSON is nested deeper than {} levels", kJsonDepthMax),
                      "no request needs more than three");
    }
    if (error) {
        GV_TRY_VOID(decode_text(bytes, "not valid JSON: the text"));
        return refuse(Refusal::Code::invalid,
                      fmt::format("not valid JSON at byte {}: {}",
                                  bytes.size() - text.size() + taken, error.message()),
                      "send one JSON document (RFC 8259) in UTF-8");
    }
    json::value value = json::parse({text.data(), text.size()}, error, {}, options);
    if (error) return refuse(Refusal::Code::invalid, "not valid JSON: " + error.message(), "");
    return value;
}

}  // namespace grapevine::api
