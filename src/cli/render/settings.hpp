#pragma once

#include <optional>
#include <span>
#include <string>
#include <toml++/toml.h>
#include <vector>

#include "base/time.hpp"
#include "render/values.hpp"

namespace grapevine::cli {

/// Reads one table of a TOML file. A key that is missing or wrong gives its default. The first
/// error goes to `failure`, with file, line and key in its message, and the file as its field.
class Settings {
public:
    using Words = std::span<const std::string_view>;

    Settings(const toml::table& table, std::optional<Refusal>& failure)
        : table_(&table), failure_(&failure) {}

    [[nodiscard]] bool has(std::string_view key) const { return table_->contains(key); }
    std::string text(std::string_view key);
    /// A text that may be part of the name of a file or key.
    std::string name(std::string_view key);
    /// Relative to the folder of the file.
    std::string path(std::string_view key);
    /// The place among `choices`; by default the first.
    std::size_t choice(std::string_view key, Words choices);
    render::Texts texts(std::string_view key, Words choices = {});
    bool flag(std::string_view key);
    std::size_t number(std::string_view key, std::size_t preset);
    Duration duration(std::string_view key, Duration preset);
    /// The tables within the table `key`.
    std::vector<Settings> tables(std::string_view key, std::size_t count_max);

    /// An empty `key`: the table itself.
    void refuse(std::string_view key, std::string_view message, std::string_view cure);
    void refuse(std::string_view key, const Refusal& why) { refuse(key, why.message, why.cure); }
    /// Refuses each of these keys that is there.
    void forbid(std::initializer_list<std::string_view> keys, std::string_view message);
    /// Refuses keys that nobody has asked for.
    void finish();

    /// The key of this table.
    [[nodiscard]] const std::string& title() const { return title_; }
    [[nodiscard]] const std::string& file() const { return *table_->source().path; }
    [[nodiscard]] std::string folder() const;

private:
    const toml::node* find(std::string_view key, toml::node_type type, std::string_view example);
    void check_name(std::string_view key, std::string_view name);
    void check_text(std::string_view key, std::string_view text, Words choices);

    const toml::table* table_;
    std::optional<Refusal>* failure_;
    std::string title_;
    std::string place_;  ///< "template.web."
    std::vector<std::string_view> known_;
    bool has_failed_ = false;
};

}  // namespace grapevine::cli
