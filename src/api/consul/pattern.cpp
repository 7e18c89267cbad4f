#include "api/consul/pattern.hpp"

#include <charconv>
#include <fmt/core.h>
#include <optional>
#include <utility>

#include "api/consul/limits.hpp"
#include "api/text.hpp"

namespace grapevine::api::consul {

class Pattern::Parser {
public:
    explicit Parser(std::string_view text) : rest_(text), is_case_ignored_(take("(?i)")) {}

    Outcome<Steps> read() {
        Steps steps = GV_TRY(alternatives(0));
        if (!rest_.empty()) return wrong("a ')' without '('");
        return steps;
    }

private:
    using Kind = Step::Kind;

    static std::unexpected<Refusal> wrong(std::string_view what) {
        return refuse(
            Refusal::Code::invalid, fmt::format("the regular expression has {}", what),
            R"(use . [a-z] \d \w \s ^ $ | ( ) * + ? {n,m} and (?i), and \ before these signs)",
            "filter");
    }

    bool take(std::string_view text) {
        if (!rest_.starts_with(text)) return false;
        rest_.remove_prefix(text.size());
        return true;
    }

    static Outcome<void> append(Steps& steps, const Steps& more) {
        if (steps.size() + more.size() > kConsulPatternStepsMax) {
            return refuse(Refusal::Code::over_limit,
                          fmt::format("the regular expression has more than {} steps",
                                      kConsulPatternStepsMax),
                          "write a shorter one", "filter");
        }
        steps.insert(steps.end(), more.begin(), more.end());
        return {};
    }

    Outcome<Steps> alternatives(std::size_t depth) {
        if (depth > kConsulFilterDepthMax) return wrong("too many nested groups");
        Steps steps = GV_TRY(sequence(depth));
        while (take("|")) {
            const Steps other = GV_TRY(sequence(depth));
            steps.push_back({Kind::jump, std::ssize(other) + 1});
            steps.insert(steps.begin(), Step{Kind::fork, std::ssize(steps) + 1});
            GV_TRY_VOID(append(steps, other));
        }
        return steps;
    }

    Outcome<Steps> sequence(std::size_t depth) {
        Steps steps;
        while (!rest_.empty() && rest_.front() != '|' && rest_.front() != ')') {
            const Steps one = GV_TRY(atom(depth));
            GV_TRY_VOID(append_repeated(steps, one));
        }
        return steps;
    }

    std::optional<std::size_t> count() {
        std::size_t value = 0;
        const auto read = std::from_chars(rest_.data(), rest_.data() + rest_.size(), value);
        if (read.ec != std::errc() || value > kConsulPatternStepsMax) return std::nullopt;
        rest_.remove_prefix(static_cast<std::size_t>(read.ptr - rest_.data()));
        return value;
    }

    /// Appends `one` as often as the text behind it says.
    Outcome<void> append_repeated(Steps& steps, Steps one) {
        std::optional<std::size_t> min = 0;
        std::optional<std::size_t> max;
        if (take("+")) {
            min = 1;
        } else if (take("?")) {
            max = 1;
        } else if (take("{")) {
            min = count();
            max = take(",") ? count() : min;
            if (!min || (max && max < min) || !take("}")) return wrong("an invalid count");
        } else if (!take("*")) {
            return append(steps, one);
        }
        take("?");  // A lazy repetition matches the same texts.
        for (std::size_t done = 0; done < *min; ++done) GV_TRY_VOID(append(steps, one));
        if (!max) one.push_back({Kind::jump, -std::ssize(one) - 1});
        one.insert(one.begin(), Step{Kind::fork, std::ssize(one) + 1});
        for (std::size_t done = *min; done < max.value_or(*min + 1); ++done)
            GV_TRY_VOID(append(steps, one));
        return {};
    }

    Outcome<Steps> atom(std::size_t depth) {
        if (take("(?:") || take("(")) {
            Steps steps = GV_TRY(alternatives(depth + 1));
            if (!take(")")) return wrong("a '(' without ')'");
            return steps;
        }
        if (std::string_view("*+?{").contains(rest_.front()))
            return wrong("a repetition of nothing");
        Step step{Kind::byte};
        if (take("^")) {
            step.kind = Kind::begin;
        } else if (take("$")) {
            step.kind = Kind::end;
        } else if (take(".")) {
            step.bytes.set().reset('\n');
        } else if (take("[")) {
            step.bytes = GV_TRY(bracket());
        } else if (const auto named = named_class()) {
            step.bytes = *named;
        } else {
            const std::uint8_t byte = GV_TRY(literal());
            step.bytes = range(byte, byte);
        }
        return Steps(1, step);
    }

    [[nodiscard]] ByteSet range(std::size_t first, std::size_t last) const {
        ByteSet bytes;
        for (std::size_t byte = first; byte <= last; ++byte) {
            bytes.set(byte);
            const bool is_letter = (byte | 0x20U) >= 'a' && (byte | 0x20U) <= 'z';
            if (is_case_ignored_ && is_letter) bytes.set(byte ^ 0x20U);
        }
        return bytes;
    }

    [[nodiscard]] ByteSet word() const {
        return (range('0', '9') | range('a', 'z') | range('A', 'Z')).set('_');
    }
    [[nodiscard]] ByteSet blank() const { return range('\t', '\r').reset('\v').set(' '); }

    std::optional<ByteSet> named_class() {
        if (take("\\d")) return range('0', '9');
        if (take("\\D")) return ~range('0', '9');
        if (take("\\w")) return word();
        if (take("\\W")) return ~word();
        if (take("\\s")) return blank();
        if (take("\\S")) return ~blank();
        return std::nullopt;
    }

    Outcome<std::uint8_t> literal() {
        const bool is_escaped = take("\\");
        if (rest_.empty()) return wrong("an open '[' or '\\' at its end");
        const auto byte = static_cast<std::uint8_t>(rest_.front());
        rest_.remove_prefix(1);
        if (is_escaped && byte != '_' && word()[byte]) return wrong("an unsupported escape");
        return byte;
    }

    Outcome<ByteSet> bracket() {
        const bool is_negated = take("^");
        ByteSet bytes;
        do {
            if (take("[:")) return wrong("a class with a name");
            if (const auto named = named_class()) {
                bytes |= *named;
                continue;
            }
            const std::uint8_t first = GV_TRY(literal());
            std::uint8_t last = first;
            if (!rest_.starts_with("-]") && take("-")) last = GV_TRY(literal());
            if (last < first || last >= 0x80) return wrong("a class that is not an ASCII range");
            bytes |= range(first, last);
        } while (!take("]"));
        return is_negated ? ~bytes : bytes;
    }

    std::string_view rest_;
    bool is_case_ignored_;
};

Outcome<Pattern> Pattern::parse(std::string_view text) {
    Pattern pattern;
    pattern.steps_ = GV_TRY(Parser(text).read());
    return pattern;
}

bool Pattern::matches(std::string_view text) const {
    using Kind = Step::Kind;
    std::vector<std::size_t> visited_at(steps_.size(), SIZE_MAX);
    std::vector<std::size_t> open;
    std::vector<std::size_t> next;
    for (std::size_t at = 0; at <= text.size(); ++at) {
        open.swap(next);
        open.push_back(0);
        while (!open.empty()) {
            const std::size_t place = open.back();
            open.pop_back();
            if (place == steps_.size()) return true;
            if (std::exchange(visited_at[place], at) == at) continue;
            const Step& step = steps_[place];
            if (step.distance != 0) open.push_back(place + static_cast<std::size_t>(step.distance));
            const bool is_passed = step.kind == Kind::fork ||
                                   (step.kind == Kind::begin && at == 0) ||
                                   (step.kind == Kind::end && at == text.size());
            if (is_passed) open.push_back(place + 1);
            if (at < text.size() && step.bytes[static_cast<std::uint8_t>(text[at])])
                next.push_back(place + 1);
        }
    }
    return false;
}

}  // namespace grapevine::api::consul
