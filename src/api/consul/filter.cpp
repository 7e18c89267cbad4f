#include "api/consul/filter.hpp"

#include <algorithm>
#include <fmt/core.h>

#include "api/consul/limits.hpp"
#include "api/text.hpp"
#include "base/nearest.hpp"

namespace grapevine::api::consul {
namespace json = boost::json;
namespace {

bool is_written_as(const json::value& field, std::string_view text) {
    if (field.is_string()) return field.get_string() == text;
    if (field.is_bool()) return text == (field.get_bool() ? "true" : "false");
    return field.is_number() && parse_whole(text) == field.to_number<std::uint64_t>();
}

/// The field that a selector names. Null: it is a key of a map, whose values are texts.
Outcome<json::value> sample_at(const json::value& sample, std::span<const std::string> path) {
    if (path.empty()) return sample;
    if (sample.is_array() && !sample.get_array().empty())
        return sample_at(sample.get_array().front(), path);
    std::vector<std::string_view> known;
    if (const json::object* const object = sample.if_object()) {
        if (object->empty() && path.size() == 1) return json::value();
        if (const auto* const field = object->if_contains(path.front()))
            return sample_at(*field, path.subspan(1));
        for (const auto& field : *object) known.emplace_back(field.key());
    }
    return refuse(
        Refusal::Code::invalid,
        fmt::format("the entries of this answer have no field \"{}\" there", path.front()),
        known.empty() ? "shorten the selector" : nearest_cure(path.front(), known), "filter");
}

}  // namespace

class Filter::Parser {
public:
    Parser(std::string_view text, const json::value& sample) : rest_(text), sample_(sample) {}

    Outcome<Filter> read() {
        if (is_at_end()) return Filter();
        Filter filter = GV_TRY(list(Kind::any_of, 0));
        if (!is_at_end()) return expected("\"and\" or \"or\"");
        return filter;
    }

private:
    [[nodiscard]] std::unexpected<Refusal> expected(std::string_view what) const {
        return refuse(Refusal::Code::invalid,
                      fmt::format("expected {} {}", what,
                                  rest_.empty() ? "at the end" : fmt::format("before '{}'", rest_)),
                      R"(write it like: Service.Meta.version == "1" and "blue" in Service.Tags)",
                      "filter");
    }

    bool is_at_end() {
        rest_.remove_prefix(std::min(rest_.find_first_not_of(" \t\r\n"), rest_.size()));
        return rest_.empty();
    }
    bool take_sign(std::string_view sign) {
        if (is_at_end() || !rest_.starts_with(sign)) return false;
        rest_.remove_prefix(sign.size());
        return true;
    }
    std::string_view next_word() {
        return is_at_end() ? rest_
                           : rest_.substr(0, rest_.find_first_of(" \t\r\n()[]=!<>&|~,'\"`"));
    }
    bool take_word(std::string_view word) { return next_word() == word && take_sign(word); }

    /// A word, a "text" with \", \\, \n, \r and \t, or a `text`.
    Outcome<std::string> value() {
        std::string text(next_word());
        if (!text.empty() && take_sign(text)) return text;
        const char quote = take_sign("\"") ? '"' : take_sign("`") ? '`' : '\0';
        if (quote == '\0') return expected("a selector or value");
        for (; !rest_.starts_with(quote); rest_.remove_prefix(1)) {
            if (quote == '"' && rest_.starts_with('\\')) {
                rest_.remove_prefix(1);
                const std::size_t escape = std::string_view("\\\"nrt").find(rest_.substr(0, 1));
                if (rest_.empty() || escape == std::string_view::npos)
                    return expected("a second backslash");
                text += std::string_view("\\\"\n\r\t")[escape];
                continue;
            }
            if (rest_.empty()) return expected("a closing quote");
            text += rest_.front();
        }
        rest_.remove_prefix(1);
        return text;
    }

    /// A.B["c.d"], of which `word` is the part before the bracket.
    Outcome<std::vector<std::string>> selector(std::string_view word) {
        std::vector<std::string> path(1);
        for (const char letter : word) {
            if (letter == '.') {
                path.emplace_back();
            } else {
                path.back() += letter;
            }
        }
        while (take_sign("[")) {
            path.push_back(GV_TRY(value()));
            if (!take_sign("]")) return expected("']'");
        }
        return path;
    }

    Outcome<Filter> list(Kind kind, std::size_t depth) {
        Filter filter;
        filter.kind_ = kind;
        const bool is_any = kind == Kind::any_of;
        do {
            filter.parts_.push_back(GV_TRY(is_any ? list(Kind::all_of, depth) : term(depth)));
        } while (take_word(is_any ? "or" : "and"));
        return filter;
    }

    Outcome<Filter> term(std::size_t depth) {
        if (depth > kConsulFilterDepthMax) {
            return refuse(Refusal::Code::over_limit, "is nested too deeply",
                          fmt::format("use at most {} levels", kConsulFilterDepthMax), "filter");
        }
        Filter filter;
        if (take_word("not")) {
            filter.kind_ = Kind::negation;
            filter.parts_.push_back(GV_TRY(term(depth + 1)));
        } else if (take_sign("(")) {
            filter = GV_TRY(list(Kind::any_of, depth + 1));
            if (!take_sign(")")) return expected("')'");
        } else {
            GV_TRY_VOID(comparison(filter));
            GV_TRY_VOID(complete(filter));
        }
        return filter;
    }

    Outcome<void> comparison(Filter& filter) {
        const std::string first = GV_TRY(value());
        filter.selector_ = GV_TRY(selector(first));
        if (take_word("is")) {
            filter.kind_ = Kind::is_empty;
            filter.is_negated_ = take_word("not");
            if (!take_word("empty")) return expected("\"empty\"");
            return {};
        }
        filter.is_negated_ = take_sign("!=");
        if (filter.is_negated_ || take_sign("==")) {
            filter.kind_ = Kind::equals;
        } else {
            filter.is_negated_ = take_word("not");
            filter.kind_ = Kind::contains;
            if (take_word("in")) {
                filter.value_ = first;
                const std::string second = GV_TRY(value());
                filter.selector_ = GV_TRY(selector(second));
                return {};
            }
            if (take_word("matches")) {
                filter.kind_ = Kind::matches;
            } else if (!take_word("contains")) {
                return expected("==, !=, in, contains, matches or \"is empty\"");
            }
        }
        filter.value_ = GV_TRY(value());
        return {};
    }

    Outcome<void> complete(Filter& filter) {
        json::value sample = GV_TRY(sample_at(sample_, filter.selector_));
        const json::kind field = sample.is_null() ? json::kind::string : sample.kind();
        if (sample == "" || sample == false || sample == 0)
            filter.when_omitted_ = std::move(sample);
        const bool is_collection = field == json::kind::array || field == json::kind::object;
        const bool fits = is_collection
                              ? filter.kind_ == Kind::contains || filter.kind_ == Kind::is_empty
                              : field == json::kind::string || filter.kind_ == Kind::equals;
        if (!fits) {
            return refuse(
                Refusal::Code::invalid,
                fmt::format("the operator does not fit \"{}\"", filter.selector_.back()),
                is_collection ? "use in, contains or \"is empty\"" : "use == or !=", "filter");
        }
        if (filter.kind_ != Kind::matches) return {};
        filter.pattern_ = GV_TRY(Pattern::parse(filter.value_));
        steps_ += filter.pattern_.size();
        if (steps_ <= kConsulPatternStepsMax) return {};
        return refuse(
            Refusal::Code::over_limit,
            fmt::format("its regular expressions have more than {} steps", kConsulPatternStepsMax),
            "write fewer or shorter ones", "filter");
    }

    std::string_view rest_;
    const json::value& sample_;
    std::size_t steps_ = 0;
};

Outcome<Filter> Filter::parse(std::string_view text, const json::value& sample) {
    GV_TRY_VOID(check_size("filter", text.size(), kConsulFilterBytesMax));
    return Parser(text, sample).read();
}

bool Filter::keeps(const json::value& entry) const {
    const auto is_kept = [&](const Filter& part) { return part.keeps(entry); };
    if (kind_ == Kind::all_of) return std::ranges::all_of(parts_, is_kept);
    if (kind_ == Kind::any_of) return std::ranges::any_of(parts_, is_kept);
    if (kind_ == Kind::negation) return !is_kept(parts_.front());
    return holds_below(entry, selector_);
}

bool Filter::holds_below(const json::value& value, std::span<const std::string> path) const {
    if (path.empty()) return holds(value) != is_negated_;
    if (const json::array* const list = value.if_array()) {
        return std::ranges::any_of(
            *list, [&](const json::value& each) { return holds_below(each, path); });
    }
    const json::value* const field =
        value.is_object() ? value.get_object().if_contains(path.front()) : nullptr;
    if (field == nullptr && !when_omitted_.is_null()) return holds(when_omitted_) != is_negated_;
    // A key that the metadata does not have is empty, and equal to nothing.
    if (field == nullptr) return (kind_ == Kind::is_empty) != is_negated_;
    return holds_below(*field, path.subspan(1));
}

bool Filter::holds(const json::value& field) const {
    if (kind_ == Kind::equals) return is_written_as(field, value_);
    const bool asks_empty = kind_ == Kind::is_empty;
    if (const json::object* const object = field.if_object()) {
        return asks_empty ? object->empty() : object->contains(value_);
    }
    if (const json::array* const list = field.if_array()) {
        const auto is_value = [&](const json::value& each) { return is_written_as(each, value_); };
        return asks_empty ? list->empty() : std::ranges::any_of(*list, is_value);
    }
    if (!field.is_string()) return false;
    const std::string_view text = field.get_string();
    if (kind_ == Kind::matches) return pattern_.matches(text);
    return asks_empty ? text.empty() : text.contains(value_);
}

}  // namespace grapevine::api::consul
