#include <algorithm>
#include <array>
#include <string>
#include <utility>

#include "render/formats/places.hpp"
#include "render/limits.hpp"

namespace grapevine::render {
namespace {

constexpr std::string_view kShellNameLetters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_";
constexpr std::string_view kShellWordEnds = " \t\n;&|()<>";

/// Follows the tokens of POSIX.1-2017, chapter 2.3. It gives up where only the grammar could tell
/// how the text goes on, or where dash and bash differ. All later places are then `unread`.
///
/// Each `is_safe` says whether double quotes protect a value there. In arithmetic they do not.
class ShellScanner {
public:
    explicit ShellScanner(std::string_view text) : text_(text), places_(text.size(), Place::bare) {}

    Places run() {
        commands(true);
        return std::move(places_);
    }

private:
    struct HereDocument {
        std::string end;
        bool strips_tabs = false;
        bool is_quoted = false;
    };

    [[nodiscard]] bool is_over() const { return at_ >= text_.size(); }
    [[nodiscard]] std::string_view rest() const { return is_over() ? "" : text_.substr(at_); }
    [[nodiscard]] std::string_view line() const { return rest().substr(0, rest().find('\n')); }
    void give_up() { mark(rest().size(), Place::unread); }
    bool take(std::string_view expected) {
        if (!rest().starts_with(expected)) return false;
        at_ += expected.size();
        return true;
    }
    void skip_all(std::string_view letters) {
        at_ = std::min(text_.find_first_not_of(letters, at_), text_.size());
    }
    /// To behind the next `letter`.
    std::string_view take_until(char letter) {
        const std::string_view taken = rest().substr(0, rest().find(letter));
        at_ += taken.size() + 1;
        return taken;
    }
    void mark(std::size_t count, Place place) {
        for (; count > 0; --count) places_[at_++] = place;
    }

    /// The whole text, or the inside of $(...).
    void commands(bool is_safe) {
        std::vector<HereDocument> documents;
        std::size_t parentheses = 0;
        std::size_t subscripts = 0;  // bash evaluates them as arithmetic.
        bool is_word_start = true;
        while (!is_over()) {
            if (take("\\\n")) continue;
            const char letter = text_[at_];
            const bool was_word_start =
                std::exchange(is_word_start, kShellWordEnds.contains(letter));
            if (was_word_start && letter == '#') {
                mark(line().size(), is_safe ? Place::quoted : Place::bare);
            } else if (was_word_start && depth_ > 0 && is_case_command()) {
                give_up();  // Its patterns have a ')' that does not end the substitution.
            } else if (take("((")) {
                arithmetic();
            } else if (take("<<")) {
                if (!take("<")) documents.push_back(here_document());
            } else if (!word_part(is_safe && subscripts == 0)) {
                if (letter == '[' && (subscripts > 0 || is_subscript(parentheses))) ++subscripts;
                if (letter == ']' && subscripts > 0) --subscripts;
                ++at_;
                if (letter == '(') ++parentheses;
                if (letter == ')' && parentheses == 0 && depth_ > 0) break;
                if (letter == ')' && parentheses > 0) --parentheses;
                if (letter != '\n') continue;
                subscripts = 0;
                for (const HereDocument& each : std::exchange(documents, {})) skip_body(each);
            }
        }
        if (!documents.empty()) give_up();
    }

    /// At the start of a word. It is an argument if a word that is not reserved stands before it.
    [[nodiscard]] bool is_case_command() const {
        static constexpr auto kReserved = std::to_array<std::string_view>(
            {"", "!", "{", "do", "elif", "else", "if", "then", "time", "until", "while"});
        if (!rest().starts_with("case ") && !rest().starts_with("case\t")) return false;
        const std::string_view before = text_.substr(0, text_.find_last_not_of(" \t", at_ - 1) + 1);
        return std::ranges::count(kReserved,
                                  before.substr(before.find_last_of(kShellWordEnds) + 1)) > 0;
    }

    /// At a '[': as in `list[0]=a` and `list=([0]=a)`, but not the command `[` or `[[`.
    [[nodiscard]] bool is_subscript(std::size_t parentheses) const {
        if (at_ == 0 || text_[at_ - 1] == '[') return false;
        if (kShellNameLetters.contains(text_[at_ - 1])) return true;
        return parentheses > 0 && !rest().starts_with("[ ") && !rest().starts_with("[[");
    }

    /// Takes an escape, a quoted text or an expansion, if one begins here.
    bool word_part(bool is_safe) {
        if (take("'")) {
            take_until('\'');
        } else if (take("$'")) {
            if (take_until('\'').ends_with('\\')) give_up();  // It goes on in bash only.
        } else if (take("\"")) {
            double_quotes(is_safe);
        } else {
            return expansion(is_safe, false);
        }
        return true;
    }

    void double_quotes(bool is_safe) {
        while (!is_over() && !take("\"")) {
            if (!expansion(is_safe, true)) mark(1, is_safe ? Place::quoted : Place::bare);
        }
    }

    /// Takes what works between double quotes too.
    bool expansion(bool is_safe, bool is_in_quotes) {
        if (take("\\")) {
            ++at_;
        } else if (take("`")) {
            while (!is_over() && !take("`")) at_ += text_[at_] == '\\' ? 2 : 1;
        } else if (take("$")) {
            if (++depth_ > kShellDepthMax) give_up();
            behind_dollar(is_safe, is_in_quotes);
            --depth_;
        } else {
            return false;
        }
        return true;
    }

    void behind_dollar(bool is_safe, bool is_in_quotes) {
        if (take("((")) return arithmetic();
        if (take("(")) return commands(is_safe);
        if (take("{")) return braces(is_safe, is_in_quotes);
        if (rest().starts_with('[') || rest().starts_with("\\\n")) return give_up();
        if (!take("$")) skip_all(kShellNameLetters);
    }

    /// Of the forms of ${...}, only those for default values take a word as it is.
    void braces(bool is_safe, bool is_in_quotes) {
        skip_all(kShellNameLetters);
        take(":");
        const bool is_default = take("-") || take("=") || take("+") || take("?");
        while (!is_over() && !take("}")) {
            if (is_in_quotes && (take("'") || take("$'"))) {
                // bash takes them for quotes, and dash for letters.
                const std::string_view inside = rest().substr(0, rest().find('\''));
                if (inside.find_first_of("}\"$`\\") != std::string_view::npos) return give_up();
                take_until('\'');
            } else if (take("\"")) {
                double_quotes(is_safe && is_default);
            } else if (!(is_in_quotes ? expansion(false, true) : word_part(false))) {
                ++at_;
            }
        }
    }

    /// Behind "((". dash reads two subshells unless a '$' stands before it.
    void arithmetic() {
        for (std::size_t open = 2; open > 0 && !is_over();) {
            if (rest().starts_with('\n')) return give_up();
            if (word_part(false)) continue;
            if (text_[at_] == '(') ++open;
            if (text_[at_] == ')') --open;
            ++at_;
        }
    }

    /// Behind "<<".
    HereDocument here_document() {
        HereDocument document{.strips_tabs = take("-")};
        skip_all(" \t");
        while (!is_over() && !kShellWordEnds.contains(text_[at_])) {
            const char letter = text_[at_++];
            const bool is_quote = letter == '\'' || letter == '"';
            document.is_quoted |= is_quote || letter == '\\';
            if (is_quote) document.end += take_until(letter);
            if (!is_quote && letter != '\\') document.end += letter;
        }
        if (document.end.empty() || document.end.find_first_of("\\$`") != std::string::npos)
            give_up();
        return document;
    }

    void skip_body(const HereDocument& document) {
        for (bool is_continued = false; !is_over();) {
            if (document.strips_tabs) skip_all("\t");
            if (line() == document.end) {
                mark(line().size(), Place::syntax);
                if (is_continued) give_up();
                ++at_;
                return;
            }
            is_continued = take_until('\n').ends_with('\\') && !document.is_quoted;
        }
    }

    std::string_view text_;
    Places places_;
    std::size_t at_ = 0;     ///< Can be behind the end.
    std::size_t depth_ = 0;  ///< Of expansions.
};

}  // namespace

Places shell_places(std::string_view text) {
    return ShellScanner(text).run();
}

}  // namespace grapevine::render
