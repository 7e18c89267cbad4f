#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "render/formats/escape.hpp"

namespace grapevine::render {

/// The parts of a file before and after the text of its template. Empty unless that is a block.
struct Frame {
    std::string before;
    std::string after;
};

/// Why each of some instances cannot stand in a file, by `id_of`.
using Faults = std::map<std::string, Refusal>;

/// Collects the text and the values of one file. Only the whole text tells where a value stands.
class Draft {
public:
    /// Where a value comes from. The views must outlive the draft.
    struct Tag {
        std::size_t line = 0;
        std::string_view name;
        std::string_view instance;  ///< Empty: it does not belong to one.
    };

    /// A value of an instance that is refused is added to `faults`.
    Draft(Format format, Frame frame, Faults& faults);

    void add_text(std::string_view text);
    void add_value(const Tag& tag, std::string value);
    /// The tag has no value that could be written.
    void add_fault(const Tag& tag, std::string_view what, std::string cure);

    [[nodiscard]] std::size_t size() const { return text_.size(); }
    /// The text without its frame, or the first refusal. Refusals begin with a line.
    Outcome<std::string> finish();

private:
    struct Value {
        Tag tag;
        std::string text;
        std::size_t begin = 0;  ///< In `outline_`.
        std::size_t end = 0;
    };

    void refuse_value(const Tag& tag, std::string_view value, const Refusal& why);
    void check_places();

    Format format_;
    Frame frame_;
    Faults& faults_;
    std::string text_;
    std::string outline_;  ///< The file with placeholders, as places.hpp describes it.
    std::vector<Value> values_;
    Outcome<void> outcome_;
};

}  // namespace grapevine::render
