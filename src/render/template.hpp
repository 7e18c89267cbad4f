#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "render/formats/draft.hpp"
#include "render/values.hpp"

namespace grapevine::render {

/// A text with the tags of mustache(5): values, sections, inverted sections, comments and changes
/// of the delimiters. docs/reference/render.md describes them.
///
/// Deviation: an unknown name is an error, values are escaped for a `Format` and not for HTML, a
/// key with a text such as "off" is false for a section that only tests it, and there are no
/// partials and lambdas (docs/internals/render.md). Refusals begin with the line.
class Template {
public:
    /// Drops a byte order mark, and reads CRLF as LF.
    static Outcome<Template> parse(std::string_view source);

    /// At most kRenderStepsMax steps and kRenderedBytesMax bytes. After a refusal, `findings` has
    /// the instances that caused it, if any did.
    [[nodiscard]] Outcome<std::string> render(const json::value& model, Format format, Frame frame,
                                              Findings& findings) const;

    /// Refuses a name that no model like `sample` has, also in sections that are never written. In
    /// the sample each list has one entry, and a table whose keys users choose is empty. So is the
    /// `name` of an entry, unless all have the same.
    [[nodiscard]] Outcome<void> check_names(const json::value& sample) const;

    /// Whether an entry with a closed port and no metadata leads nowhere in the sections over this
    /// list. With a port of the template's own, it would lead to a program of this host.
    [[nodiscard]] bool can_lead_nowhere(std::string_view list) const;
    /// Whether the template writes a text that contains `word` when this list is empty.
    [[nodiscard]] bool has_inverse(std::string_view list, std::string_view word) const;

private:
    struct Part {
        enum class Kind : std::uint8_t { text, value, raw, section, inverted };
        Kind kind;
        std::string text;  ///< Or the name.
        std::size_t line;
        std::size_t inner = 0;  ///< So many of the following parts are within this section.
    };
    class Parser;
    class Writer;
    class Checker;

    static std::unexpected<Refusal> refuse_unknown(const Part& part, std::string_view word,
                                                   const std::vector<std::string_view>& known);
    static std::unexpected<Refusal> refuse_structure(const Part& part);

    std::vector<Part> parts_;
};

}  // namespace grapevine::render
