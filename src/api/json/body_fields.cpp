#include "api/json/body_fields.hpp"

#include <fmt/core.h>
#include <limits>

#include "api/text.hpp"

namespace grapevine::api {

void BodyFields::add_bytes(std::string_view key, Bytes& value, const Rules& rules) {
    if (add_optional_bytes(key, value, rules)) return;
    check(grapevine::refuse(Refusal::Code::invalid, "is missing",
                            fmt::format("give text in {}, or base64 in {}_base64", key, key), key));
}

bool BodyFields::add_optional_bytes(std::string_view key, Bytes& value, const Rules& rules) {
    if (schema_ != nullptr) {
        schema_->add_bytes(key, simple_schema<std::string>(), {.about = rules.about});
    } else if (reader_ == nullptr) {
        keys_.emplace_back(key);
        keys_.push_back(std::string(key) + "_base64");
    } else {
        auto bytes = reader_->bytes(key, static_cast<std::size_t>(rules.max));
        if (!bytes) refuse(bytes.error());
        if (!bytes || !*bytes) return !bytes;
        value = **std::move(bytes);
    }
    return true;
}

void BodyFields::add_operator(control::OperatorWord& word, Operator presence) {
    add_optional("operator", word.public_key, {"The public key of the operator, who signs."});
    add_optional("draft", word.draft, {"The draft that the answer with to_sign had."});
    add_optional("signatures", word.signatures,
                 {.about = "Base64url; one signature of each to_sign, in order.",
                  .max = control::kOperatorSignaturesMax});
    if (presence == Operator::required && !word.is_given()) {
        check(missing("operator", "the public key of the operator"));
    }
}

boost::json::object schema_from(Schemas& schemas, void (*add)(BodyFields&)) {
    ObjectSchema schema(schemas);
    BodyFields fields(schema);
    add(fields);
    return schema.finish();
}

Refusal BodyFields::inside(std::string_view key, std::size_t index, Refusal refusal) {
    refusal.field = fmt::format("{}[{}].{}", key, index, refusal.field);
    return refusal;
}

Outcome<std::optional<std::string>> BodyFields::text(std::string_view key,
                                                     const Rules& rules) const {
    auto value = GV_TRY(reader_->text(key));
    if (value && !rules.is_checked_later) GV_TRY_VOID(check_choice(key, *value, rules.one_of));
    return value;
}

Outcome<std::optional<std::uint64_t>> BodyFields::whole(std::string_view key,
                                                        const Rules& rules) const {
    constexpr auto kMax = std::uint64_t{std::numeric_limits<std::int64_t>::max()};
    if (rules.max == 0 || rules.is_checked_later) return reader_->whole(key, kMax);
    return reader_->whole(key, static_cast<std::uint64_t>(rules.max),
                          static_cast<std::uint64_t>(rules.min));
}

Outcome<std::optional<std::vector<std::string>>> BodyFields::texts(std::string_view key,
                                                                   const Rules& rules) const {
    auto values = GV_TRY(reader_->texts(key, static_cast<std::size_t>(rules.max)));
    for (std::size_t index = 0; values && index < values->size(); ++index) {
        GV_TRY_VOID(
            check_choice(fmt::format("{}[{}]", key, index), (*values)[index], rules.one_of));
    }
    return values;
}

}  // namespace grapevine::api
