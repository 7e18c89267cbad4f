#include "render/template.hpp"

#include <algorithm>
#include <fmt/core.h>
#include <set>
#include <span>

#include "base/nearest.hpp"
#include "base/text.hpp"
#include "render/limits.hpp"
#include "render/view.hpp"

namespace grapevine::render {
namespace {

constexpr std::string_view kTagBlanks = " \t\n";

constexpr std::size_t kNowhere = std::string_view::npos;

std::unexpected<Refusal> refuse_line(std::size_t line, std::string_view what, std::string cure) {
    return refuse(Refusal::Code::invalid, fmt::format("line {}: {}", line, what), std::move(cure));
}

/// The entry of a table, or the item of a list that has this name.
const json::value* child_of(const json::value& parent, std::string_view name) {
    if (parent.is_object()) return parent.get_object().if_contains(name);
    if (!parent.is_array()) return nullptr;
    for (const json::value& item : parent.get_array()) {
        if (string_at(item, "name") == name) return &item;
    }
    return nullptr;
}

/// Keys can have dots themselves, so the longest that exists is taken. `made` keeps a result that
/// is not part of the model.
const json::value* descend(const json::value& from, std::string_view path, json::value& made) {
    if (const json::value* found = child_of(from, path)) return found;
    if (path == "count" && from.is_array()) return &(made = from.get_array().size());
    if (path == "*" && from.is_object()) {
        json::array& pairs = made.emplace_array();
        for (const auto& entry : from.get_object()) {
            pairs.push_back(json::object{{"key", entry.key()}, {"value", entry.value()}});
        }
        return &made;
    }
    for (auto dot = path.rfind('.'); dot != kNowhere && dot > 0; dot = path.rfind('.', dot - 1)) {
        if (const json::value* found = child_of(from, path.substr(0, dot))) {
            return descend(*found, path.substr(dot + 1), made);
        }
    }
    return nullptr;
}

bool is_instance(const json::value& value) {
    return value.is_object() && value.get_object().contains("endpoint") &&
           value_at(value, "is_available").is_bool();
}

bool is_true(const json::value* value) {
    if (value == nullptr || value->is_null()) return false;
    if (value->is_bool()) return value->get_bool();
    if (value->is_string()) return !value->get_string().empty();
    return !value->is_array() || !value->get_array().empty();
}

bool is_key(const json::value* row) {
    return row != nullptr && row->is_object() && row->get_object().contains("elements");
}

/// Whether `name`, read in `scope`, is the value of a key that switches something off.
bool is_switched_off(const json::value& scope, std::string_view name, const json::value& value) {
    constexpr std::string_view kField = ".value";
    json::value made;
    if (name != "value" && !name.ends_with(kField)) return false;
    if (!is_key(name == "value"
                    ? &scope
                    : descend(scope, name.substr(0, name.size() - kField.size()), made)))
        return false;
    return value.is_string() ? parse_boolean(value.get_string()) == false : value == 0;
}

}  // namespace

std::unexpected<Refusal> Template::refuse_unknown(const Part& part, std::string_view word,
                                                  const std::vector<std::string_view>& known) {
    return refuse_line(part.line, fmt::format("'{}' is not known here", word),
                       nearest_cure(word, known));
}

std::unexpected<Refusal> Template::refuse_structure(const Part& part) {
    return refuse_line(part.line, fmt::format("'{}' is a list or a table", part.text),
                       "use it as a section, or name one of its fields");
}

class Template::Parser {
public:
    explicit Parser(std::string_view source) : source_(source) {}

    Outcome<std::vector<Part>> run() {
        for (auto tag = source_.find(opening_); tag != kNowhere;
             tag = source_.find(opening_, at_)) {
            GV_TRY_VOID(take_tag(tag));
        }
        add_text(source_.size());
        if (open_.empty()) return std::move(parts_);
        const Part& section = parts_[open_.back()];
        return refuse_line(section.line, fmt::format("the section '{}' has no end", section.text),
                           fmt::format("add {}/{}{}", opening_, section.text, closing_));
    }

private:
    void skip_to(std::size_t end) {
        line_ += std::ranges::count(source_.substr(at_, end - at_), '\n');
        at_ = end;
    }

    void add_text(std::size_t end) {
        if (end == at_) return;
        parts_.push_back({Part::Kind::text, std::string(source_.substr(at_, end - at_)), line_});
        skip_to(end);
    }

    Outcome<void> take_tag(std::size_t begin) {
        const std::size_t inside = begin + opening_.size();
        const char sign = inside < source_.size() ? source_[inside] : ' ';
        const std::string closing = sign == '{' ? '}' + closing_ : closing_;
        const std::size_t close = source_.find(closing, inside + 1);
        if (close == kNowhere) {
            skip_to(begin);
            return refuse_line(line_, "a tag has no end", fmt::format("add {}", closing));
        }
        std::size_t end = close + closing.size();
        if (std::string_view("#^/!=").contains(sign)) {
            // Such a tag that is alone on its line leaves no empty line.
            const std::size_t left = source_.substr(0, begin).find_last_not_of(" \t") + 1;
            const std::size_t right = source_.find_first_not_of(" \t", end);
            if ((left == 0 || source_[left - 1] == '\n') &&
                (right == kNowhere || source_[right] == '\n')) {
                begin = left;
                end = right == kNowhere ? source_.size() : right + 1;
            }
        }
        add_text(begin);
        const std::size_t name = inside + (std::string_view("#^/!={&>").contains(sign) ? 1 : 0);
        GV_TRY_VOID(
            add_tag(sign, std::string(trim(source_.substr(name, close - name), kTagBlanks))));
        skip_to(end);
        return {};
    }

    Outcome<void> add_tag(char sign, const std::string& name) {
        if (sign == '!') return {};
        if (sign == '=') return set_delimiters(name);
        if (sign == '/') return end_section(name);
        if (sign == '>' || name.empty() || name.find_first_of(" \t\n{}") != kNowhere) {
            return refuse_line(line_, "a tag must contain one name",
                               "write it like {{address}}; there are no functions or partials");
        }
        Part::Kind kind = sign == '{' || sign == '&' ? Part::Kind::raw : Part::Kind::value;
        if (sign == '#' || sign == '^') {
            if (open_.size() == kSectionDepthMax) {
                return refuse_line(line_, "sections are nested too deeply",
                                   fmt::format("nest at most {}", kSectionDepthMax));
            }
            kind = sign == '#' ? Part::Kind::section : Part::Kind::inverted;
            open_.push_back(parts_.size());
        }
        parts_.push_back({kind, name, line_});
        return {};
    }

    Outcome<void> end_section(const std::string& name) {
        if (open_.empty() || parts_[open_.back()].text != name) {
            return refuse_line(line_, fmt::format("the section '{}' cannot end here", name),
                               open_.empty()
                                   ? "begin it first"
                                   : fmt::format("end '{}' first", parts_[open_.back()].text));
        }
        parts_[open_.back()].inner = parts_.size() - open_.back() - 1;
        open_.pop_back();
        return {};
    }

    Outcome<void> set_delimiters(std::string_view text) {
        const std::string_view both = trim(text.substr(0, text.size() - 1), kTagBlanks);
        const std::size_t blank = both.find(' ');
        if (!text.ends_with('=') || blank == kNowhere) {
            return refuse_line(line_, "two delimiters are needed", "write it like {{=<% %>=}}");
        }
        opening_ = both.substr(0, blank);
        closing_ = trim(both.substr(blank), kTagBlanks);
        return {};
    }

    std::string_view source_;
    std::size_t at_ = 0;
    std::size_t line_ = 1;
    std::string opening_ = "{{";
    std::string closing_ = "}}";
    std::vector<Part> parts_;
    std::vector<std::size_t> open_;
};

class Template::Writer {
public:
    /// The values of keys, such as "0", that mean false although a section has printed them.
    using Printed = std::set<const json::value*>;

    Writer(const json::value& model, Format format, Draft& draft, Printed& printed)
        : format_(format), draft_(draft), printed_(printed), scopes_{{&model}} {}

    Outcome<void> write(std::span<const Part> parts) {
        for (std::size_t index = 0; index < parts.size(); index += 1 + parts[index].inner) {
            const Part& part = parts[index];
            if (part.kind == Part::Kind::text) {
                draft_.add_text(part.text);
            } else if (part.kind == Part::Kind::value || part.kind == Part::Kind::raw) {
                GV_TRY_VOID(write_value(part));
            } else {
                GV_TRY_VOID(write_section(part, parts.subspan(index + 1, part.inner)));
            }
            GV_TRY_VOID(count_step(part));
        }
        return {};
    }

private:
    struct Scope {
        const json::value* value;
        const json::array* list = nullptr;  ///< Of which `value` is an item.
        std::string_view instance{};        ///< That `value` is, or is a part of.
    };
    struct Found {
        const json::value* value;  ///< Null if only the first word exists, as in an optional label.
        Scope scope;
    };

    Outcome<void> count_step(const Part& part) {
        if (++steps_ <= kRenderStepsMax && draft_.size() <= kRenderedBytesMax) return {};
        return refuse_line(part.line,
                           fmt::format("the file needs more than {} bytes or {} steps",
                                       kRenderedBytesMax, kRenderStepsMax),
                           "select fewer items, or nest fewer lists");
    }

    Outcome<Found> find(const Part& part, json::value& made) const {
        const std::string_view name = part.text;
        if (name == ".") return Found{scopes_.back().value, scopes_.back()};
        const std::string_view word = name.substr(0, name.find('.'));
        for (auto scope = scopes_.rbegin(); scope != scopes_.rend(); ++scope) {
            if (const json::array* list = scope->list;
                list && (name == "first" || name == "last")) {
                made = scope->value == (name == "first" ? &list->front() : &list->back());
                return Found{&made, *scope};
            }
            const json::object* table = scope->value->if_object();
            if (table && table->contains(word))
                return Found{descend(*scope->value, name, made), *scope};
        }
        std::vector<std::string_view> known;
        for (const Scope& scope : scopes_) {
            if (!scope.value->is_object()) continue;
            for (const auto& entry : scope.value->get_object()) known.push_back(entry.key());
        }
        return refuse_unknown(part, word, known);
    }

    /// A proxy refuses the whole file for one server with the port 0.
    [[nodiscard]] bool lacks_port(const Part& part, const json::value& row) const {
        return (format_ == Format::nginx || format_ == Format::haproxy) && is_instance(row) &&
               (part.text == "endpoint" || part.text == "port") && number_at(row, "port") == 0;
    }

    Outcome<void> write_value(const Part& part) {
        json::value made;
        const auto [value, scope] = GV_TRY(find(part, made));
        const Draft::Tag tag{part.line, part.text, scope.instance,
                             is_key(scope.value) ? string_at(*scope.value, "key") : ""};
        const bool is_raw = part.kind == Part::Kind::raw;
        if (value == nullptr || value->is_null()) {
            draft_.add_fault(tag, fmt::format("'{}' has no value", part.text),
                             "set it; if it is optional, put a section of that name around it");
            return {};
        }
        if (value->is_structured() && !is_raw) return refuse_structure(part);
        std::string plain = value->is_string() ? std::string(value->get_string()) : to_json(*value);
        if (is_raw) {
            draft_.add_text(plain);
        } else if (lacks_port(part, *scope.value)) {
            draft_.add_fault(tag, "the instance has no port", "register it with one");
        } else {
            draft_.add_value(tag, std::move(plain));
        }
        return {};
    }

    /// Whether a tag among `parts`, the inside of a section over `value`, writes that value.
    /// `is_nested`: a further section has given "." and "value" another meaning.
    bool prints(const json::value* value, std::span<const Part> parts, bool is_nested) const {
        for (std::size_t index = 0; index < parts.size(); index += 1 + parts[index].inner) {
            const Part& part = parts[index];
            if (part.kind == Part::Kind::text) continue;
            json::value made;
            const json::value* found = find(part, made).value_or(Found{}).value;
            if (part.text == ".") found = value;
            if (is_nested && (part.text == "." || part.text == "value")) found = nullptr;
            if (part.kind == Part::Kind::value || part.kind == Part::Kind::raw) {
                if (found == value) return true;
                continue;
            }
            const bool keeps_scope = part.kind == Part::Kind::inverted || found == value ||
                                     (found != nullptr && found->is_bool());
            if (prints(value, parts.subspan(index + 1, part.inner), is_nested || !keeps_scope))
                return true;
        }
        return false;
    }

    /// Whether the value counts as true for this section, or for this inverse.
    bool holds(const Part& part, std::span<const Part> inner, const Found& found) {
        if (!is_true(found.value)) return false;
        if (!is_switched_off(*found.scope.value, part.text, *found.value)) return true;
        if (part.kind == Part::Kind::inverted) return printed_.contains(found.value);
        if (!prints(found.value, inner, /*is_nested=*/false)) return false;
        printed_.insert(found.value);
        return true;
    }

    Outcome<void> write_section(const Part& part, std::span<const Part> inner) {
        json::value made;
        const auto [value, scope] = GV_TRY(find(part, made));
        const bool is_inverted = part.kind == Part::Kind::inverted;
        if (holds(part, inner, {value, scope}) == is_inverted) return {};
        if (is_inverted || value->is_bool()) return write(inner);
        const json::array* list = value->if_array();
        for (const auto& item :
             list ? std::span(list->data(), list->size()) : std::span(value, 1)) {
            GV_TRY_VOID(count_step(part));
            scopes_.push_back({&item, list, scope.instance});
            if (is_instance(item))
                scopes_.back().instance = *instances_.insert(id_of(Kind::service, item)).first;
            GV_TRY_VOID(write(inner));
            scopes_.pop_back();
        }
        return {};
    }

    Format format_;
    Draft& draft_;
    Printed& printed_;
    std::vector<Scope> scopes_;
    std::set<std::string> instances_;  ///< What the scopes and the draft refer to.
    std::size_t steps_ = 0;
};

/// Follows all sections once, through a sample that has one entry in each list.
class Template::Checker {
public:
    explicit Checker(const json::value& sample) : scopes_{&sample} {}

    Outcome<void> check(std::span<const Part> parts) {
        for (std::size_t index = 0; index < parts.size(); index += 1 + parts[index].inner) {
            const Part& part = parts[index];
            if (part.kind == Part::Kind::text) continue;
            const json::value* const found = GV_TRY(find(part));
            if (part.kind == Part::Kind::value && found != nullptr && found->is_structured())
                return refuse_structure(part);
            const bool is_scope =
                part.kind == Part::Kind::section && (found == nullptr || !found->is_bool());
            const bool is_list = is_scope && found != nullptr && found->is_array();
            if (is_scope) scopes_.push_back(is_list ? &found->get_array().front() : found);
            lists_ += is_list ? 1 : 0;
            GV_TRY_VOID(check(parts.subspan(index + 1, part.inner)));
            lists_ -= is_list ? 1 : 0;
            if (is_scope) scopes_.pop_back();
        }
        return {};
    }

private:
    /// Null: only the real model can tell what it is.
    Outcome<const json::value*> find(const Part& part) {
        const std::string_view name = part.text;
        if (name == ".") return scopes_.back();
        if (lists_ > 0 && (name == "first" || name == "last")) return &kFlag;
        const std::string_view word = name.substr(0, name.find('.'));
        std::vector<std::string_view> known;
        for (auto scope = scopes_.rbegin(); scope != scopes_.rend(); ++scope) {
            if (*scope == nullptr || has_free_keys(**scope)) return nullptr;
            if (!(*scope)->is_object()) continue;
            if ((*scope)->get_object().contains(word)) return descend(part, **scope, name);
            for (const auto& entry : (*scope)->get_object()) known.push_back(entry.key());
        }
        return refuse_unknown(part, word, known);
    }

    Outcome<const json::value*> descend(const Part& part, const json::value& from,
                                        std::string_view path) {
        if (path == "*" && from.is_object()) return has_free_keys(from) ? &kPairs : nullptr;
        if (has_free_keys(from) || (path == "count" && from.is_array())) return &kText;
        if (from.is_array()) return descend_by_name(part, from.get_array().front(), path);
        const std::size_t dot = path.find('.');
        const std::string_view word = path.substr(0, dot);
        if (!from.is_object()) {
            return refuse_line(part.line, fmt::format("'{}' is not known here", part.text),
                               fmt::format("remove '.{}': a value has no fields", path));
        }
        if (const json::value* const found = from.get_object().if_contains(word))
            return dot == kNowhere ? found : descend(part, *found, path.substr(dot + 1));
        std::vector<std::string_view> known;
        for (const auto& entry : from.get_object()) known.push_back(entry.key());
        return refuse_unknown(part, word, known);
    }

    /// `path` begins with the name of an entry, which can have dots itself.
    Outcome<const json::value*> descend_by_name(const Part& part, const json::value& entry,
                                                std::string_view path) {
        const std::string name = string_at(entry, "name");
        if (!entry.is_object() ||
            (!name.empty() && path != name && !path.starts_with(name + '.'))) {
            return refuse_line(part.line, fmt::format("'{}' is not known here", part.text),
                               "a list has 'count'; write its entries in a section, in which "
                               "{{#first}} selects the first; test a tag with has_tag.TAG");
        }
        if (part.kind != Part::Kind::value) return nullptr;
        Outcome<const json::value*> found = &entry;
        for (auto dot = path.find('.'); dot != kNowhere; dot = path.find('.', dot + 1)) {
            found = descend(part, entry, path.substr(dot + 1));
            if (found) break;
        }
        return found;
    }

    static bool has_free_keys(const json::value& table) {
        return table.is_object() && table.get_object().empty();
    }

    inline static const json::value kFlag = true;
    inline static const json::value kText = "";
    inline static const json::value kPairs = json_or_null(R"([{"key": "", "value": ""}])");

    std::vector<const json::value*> scopes_;
    std::size_t lists_ = 0;
};

Outcome<Template> Template::parse(std::string_view source) {
    if (source.starts_with("\xEF\xBB\xBF")) source.remove_prefix(3);
    std::string text;
    for (const char letter : source) {
        if (letter == '\n' && text.ends_with('\r')) text.pop_back();
        text += letter;
    }
    Template parsed;
    parsed.parts_ = GV_TRY(Parser(text).run());
    return parsed;
}

Outcome<std::string> Template::render(const json::value& model, Format format, Frame frame,
                                      Findings& findings) const {
    Writer::Printed printed;
    const auto is_inverse_of_value = [](const Part& part) {
        return part.kind == Part::Kind::inverted && part.text.ends_with("value");
    };
    // An inverse can stand before the section that prints its value, so a trial finds those.
    if (std::ranges::any_of(parts_, is_inverse_of_value)) {
        Findings unused;
        Draft trial(format, {}, unused);
        // A refusal here may be of an inverse that the second pass leaves out.
        (void)Writer(model, format, trial, printed).write(parts_);
    }
    Draft draft(format, std::move(frame), findings);
    Writer writer(model, format, draft, printed);
    GV_TRY_VOID(writer.write(parts_));
    return draft.finish();
}

bool Template::can_lead_nowhere(std::string_view list) const {
    bool writes_port = false;
    for (std::size_t index = 0; index < parts_.size(); ++index) {
        const Part& section = parts_[index];
        if (section.kind != Part::Kind::section || section.text != list) continue;
        for (const Part& part : std::span(parts_).subspan(index + 1, section.inner)) {
            if (part.kind != Part::Kind::value && part.kind != Part::Kind::raw) continue;
            writes_port |= part.text == "endpoint" || part.text == "port";
            for (const std::string_view table : {"metadata.", "labels.", "record."}) {
                if (part.text.starts_with(table)) return false;
            }
        }
    }
    return writes_port;
}

bool Template::has_inverse(std::string_view list, std::string_view word) const {
    for (std::size_t index = 0; index < parts_.size(); ++index) {
        const Part& inverse = parts_[index];
        if (inverse.kind != Part::Kind::inverted || inverse.text != list) continue;
        for (const Part& part : std::span(parts_).subspan(index + 1, inverse.inner)) {
            if (part.kind == Part::Kind::text && part.text.contains(word)) return true;
        }
    }
    return false;
}

Outcome<void> Template::check_names(const json::value& sample) const {
    return Checker(sample).check(parts_);
}

}  // namespace grapevine::render
