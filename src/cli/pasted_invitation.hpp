#pragma once

#include <string>

// Finds an invitation in what people paste: a mail, a chat message, or lines of a script.
namespace grapevine::cli {

/// Replaces by blanks what programs put into a long word: the marks that quote lines of a mail, a
/// backslash or = at the end of a line, and no-break or invisible spaces. Positions stay the same.
[[nodiscard]] std::string without_paste_marks(std::string text);

struct PastedInvitation {
    /// The text up to the end of the first invitation. Without a whole one it is all of the text,
    /// so that the daemon can say what is wrong.
    std::string token;
    bool has_dns_flag = false;  ///< `--dns` follows the invitation.
    bool has_another = false;   ///< A different invitation follows. A repetition does not count.
};

[[nodiscard]] PastedInvitation find_invitation(const std::string& pasted);

}  // namespace grapevine::cli
