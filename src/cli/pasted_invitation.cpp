#include "cli/pasted_invitation.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>

#include "base/text.hpp"
#include "daemon/settings/invitation.hpp"

namespace grapevine::cli {
namespace {

struct WholeInvitation {
    daemon::Invitation invitation;
    std::size_t end = 0;
};

/// A wrapped invitation has several words, and a sentence can end right after it. Only its length
/// and its checksum show where it ends.
std::optional<WholeInvitation> first_whole_invitation(std::string_view text) {
    for (std::size_t end = 1; end <= text.size(); ++end) {
        const auto is_in_word = [&](std::size_t at) {
            return at < text.size() &&
                   (daemon::is_alphanumeric(text[at]) || text[at] == '-' || text[at] == '_');
        };
        if (!is_in_word(end - 1) || is_in_word(end)) continue;
        if (auto parsed = daemon::parse_invitation(text.substr(0, end)))
            return WholeInvitation{*std::move(parsed), end};
    }
    return std::nullopt;
}

}  // namespace

std::string without_paste_marks(std::string text) {
    constexpr auto kMarks = std::to_array<std::string_view>(
        {"\\\n", "\\\r\n", "=\n", "=\r\n", "\u00a0", "\u00ad", "\u200b", "\u200c", "\u200d",
         "\u200e", "\u200f", "\u202f", "\u2060", "\ufeff"});
    for (const std::string_view mark : kMarks) {
        // The end of a line stays, because a quote mark can follow it.
        const std::size_t size = mark.ends_with('\n') ? 1 : mark.size();
        for (auto at = text.find(mark); at != std::string::npos; at = text.find(mark, at))
            text.replace(at, size, size, ' ');
    }
    bool is_in_margin = true;
    for (char& letter : text) {
        if (is_in_margin && letter == '>') letter = ' ';
        is_in_margin = letter == '\n' || (is_in_margin && (letter == ' ' || letter == '\t'));
    }
    return text;
}

PastedInvitation find_invitation(const std::string& pasted) {
    const std::string text = without_paste_marks(pasted);
    const auto first = first_whole_invitation(text);
    if (!first) {
        // The daemon must not count the flag as a part of the invitation.
        const std::string before_flag = text.substr(0, text.rfind(" --dns"));
        return {.token = daemon::looks_like_invitation(before_flag) ? before_flag : text};
    }
    std::string_view rest = trim(std::string_view(text).substr(first->end), kBlanksAndLineEnds);
    PastedInvitation found{text.substr(0, first->end), rest.starts_with("--dns")};
    while (!found.has_another && daemon::looks_like_invitation(rest)) {
        const auto next = first_whole_invitation(rest);
        found.has_another = !next || next->invitation != first->invitation;
        if (next) rest.remove_prefix(next->end);
    }
    return found;
}

}  // namespace grapevine::cli
