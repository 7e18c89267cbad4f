#include "render/last_entries.hpp"

#include <fmt/core.h>

namespace grapevine::render {
namespace {

/// Entries of another service, or in another form, do not fit a list of the same name.
std::string key_of_entries(const TemplateSpec& spec, const Selection& read) {
    return fmt::format("{} {} {} {} {} {} {}", read.name, read.subject, read.numbers, read.slots,
                       read.is_grouped, spec.target.block, spec.target.path);
}

}  // namespace

LastEntries::LastEntries(System& system, const GroupSpec& group, const json::value& saved)
    : system_(system),
      name_(fmt::format("entries.{}", group.name)),
      saved_(table_at(saved, name_)),
      written_{.lasting = saved_} {}

void LastEntries::plan(const TemplateSpec& spec, const Selection& read,
                       const json::value& entries) {
    json::value& lists =
        read.when_empty == WhenEmpty::last_entries ? planned_.lasting : planned_.in_memory;
    lists.get_object()[key_of_entries(spec, read)] = entries;
}

const json::value& LastEntries::of(const TemplateSpec& spec, const Selection& read) const {
    const json::value& lists =
        read.when_empty == WhenEmpty::last_entries ? written_.lasting : written_.in_memory;
    return value_at(lists, key_of_entries(spec, read));
}

Outcome<void> LastEntries::save() {
    if (saved_ == written_.lasting) return {};
    GV_TRY_VOID(system_.save(name_, written_.lasting));
    saved_ = written_.lasting;
    return {};
}

}  // namespace grapevine::render
