#pragma once

#include <map>
#include <set>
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

/// The instances that have values in a line of a file, by the number of that line.
using LineOwners = std::map<std::size_t, std::set<std::string>>;

/// What a template has found out about instances.
struct Findings {
    Faults faults;
    LineOwners lines;  ///< Only if the text is not refused.
};

/// Collects the text and the values of one file. Only the whole text tells where a value stands.
class Draft {
public:
    /// Where a value comes from. The views must outlive the draft.
    struct Tag {
        std::size_t line = 0;
        std::string_view name;
        std::string_view instance;  ///< Empty: it does not belong to one.
        std::string key{};          ///< Of the shared map, if the name does not show it.
    };

    Draft(Format format, Frame frame, Findings& findings);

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
    void find_lines();

    Format format_;
    Frame frame_;
    Findings& findings_;
    std::string text_;
    std::string outline_;  ///< The file with placeholders, as places.hpp describes it.
    std::vector<Value> values_;
    Outcome<void> outcome_;
};

}  // namespace grapevine::render
