#include "render/omissions.hpp"

#include <fmt/core.h>

#include "base/text.hpp"
#include "render/limits.hpp"
#include "render/model.hpp"

namespace grapevine::render {
namespace {

/// The number in "/etc/web.conf:12", or in ".web.conf.grapevine:12" of a staged file.
std::optional<std::size_t> line_named(std::string_view message, std::string_view file) {
    for (auto at = message.find(file); at != std::string_view::npos;
         at = message.find(file, at + 1)) {
        if (at > 0 && !std::string_view("/.[ ").contains(message[at - 1])) continue;
        std::string_view rest = message.substr(at + file.size());
        if (rest.starts_with('.'))
            rest.remove_prefix(std::min(rest.find_first_of(": /"), rest.size()));
        if (!rest.starts_with(':')) continue;
        rest.remove_prefix(1);
        const auto line =
            parse_number<std::size_t>(rest.substr(0, rest.find_first_not_of("0123456789")));
        if (line) return line;
    }
    return std::nullopt;
}

}  // namespace

std::string instance_name(const json::value& row) {
    return fmt::format("{} on {}", string_at(row, "id"), string_at(row, "host"));
}

void Omissions::begin_plan() {
    files_.clear();
    left_out_.clear();
}

Faults Omissions::refused(const View& view) const {
    Faults faults;
    for (const auto& [id, refused] : refused_) {
        if (view.find(Kind::service, id) == refused.row) faults.emplace(id, refused.why);
    }
    return faults;
}

void Omissions::add_file(const View& view, const TemplateSpec& spec, const Faults& faults,
                         LineOwners lines) {
    const std::string& path = spec.target.path;
    if (!path.empty()) files_.emplace_back(path.substr(path.rfind('/') + 1), std::move(lines));
    for (const auto& [id, why] : faults) {
        const json::value& row = view.find(Kind::service, id);
        if (selects_instance(spec.reads, row)) left_out_.emplace(instance_name(row), why);
    }
}

void Omissions::refuse_line(const View& view, const std::set<std::string>& owners,
                            std::string_view message) {
    for (const std::string& id : owners) {
        const json::value& row = view.find(Kind::service, id);
        // Of several in one line, only the message can tell which is meant.
        const bool is_meant = owners.size() == 1 || message.contains(string_at(row, "endpoint"));
        if (row.is_null() || !is_meant || refused_.size() == kRefusedInstancesMax) continue;
        refused_.emplace(id, Refused{row,
                                     {.message = std::string(message),
                                      .cure = "correct the instance or the template; a host name "
                                              "must resolve on this host"}});
    }
}

bool Omissions::blame(const View& view, const Refusal& failure, Instant now) {
    std::erase_if(refused_, [&](const auto& each) {
        return view.find(Kind::service, each.first) != each.second.row;
    });
    const std::size_t count = refused_.size();
    for (std::string_view rest = failure.message; !rest.empty();) {
        const std::string_view message = rest.substr(0, rest.find('\n'));
        rest.remove_prefix(std::min(message.size() + 1, rest.size()));
        if (message.contains("[WARNING]") || message.contains("[warn]")) continue;
        for (const auto& [name, lines] : files_) {
            const auto owners = lines.find(line_named(message, name).value_or(0));
            if (owners != lines.end()) refuse_line(view, owners->second, message);
        }
    }
    if (refused_.size() == count) return false;
    retry_at_ = now + kRefusedInstanceRetry;
    return true;
}

bool Omissions::is_retry_due(Moment& moment) {
    if (!moment.has_come(retry_at_)) return false;
    retry_at_ = kNever;
    refused_.clear();
    return true;
}

std::optional<Refusal> Omissions::summary() const {
    if (left_out_.empty()) return std::nullopt;
    const auto& [first, why] = *left_out_.begin();
    std::string others;
    std::size_t count = 0;
    for (const auto& [name, unused] : left_out_) {
        if (++count > 1 && count <= kCausesMax)
            others += (count == 2 ? "; also left out: " : ", ") + name;
    }
    if (count > kCausesMax) others += fmt::format(" and {} more", count - kCausesMax);
    return Refusal{.message = fmt::format("{} is left out: {}{}", first, why.message, others),
                   .cure = why.cure};
}

}  // namespace grapevine::render
