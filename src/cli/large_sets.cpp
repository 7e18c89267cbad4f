#include "cli/large_sets.hpp"

namespace grapevine::cli {

bool is_cut_set(const json::value& entry) {
    return number_at(entry, "element_count") > std::ssize(items_at(entry, "elements"));
}

Attempt<void> for_each_page(Remote& remote, json::value entry,
                            const std::function<void(const json::value&)>& each) {
    if (!is_cut_set(entry)) {
        each(entry);
        return {};
    }
    std::string last;
    while (!items_at(entry, "elements").empty()) {
        const std::size_t count = items_at(entry, "elements").size();
        if (text_of(items_at(entry, "elements").back()) <= last) {
            return fail(ExitCode::failed, "the daemon lists only a part of a large set",
                        "restart it with this version");
        }
        last = text_of(items_at(entry, "elements").back());
        entry.as_object()["element_count"] = count;
        each(entry);
        std::string path = "/state/" + percent_encoded(text_at(entry, "key"));
        add_query(path, "elements_after", last);
        entry = GV_TRY(remote.get(path));
    }
    if (text_at(entry, "type") == "set") return {};
    return fail(ExitCode::not_found, "the set was replaced while it was read", "read it again");
}

Attempt<json::value> with_all_elements(Remote& remote, json::value entry) {
    if (!is_cut_set(entry)) return entry;
    json::array all;
    GV_TRY_VOID(for_each_page(remote, entry, [&](const json::value& page) {
        for (const json::value& element : items_at(page, "elements")) all.push_back(element);
    }));
    entry.as_object()["element_count"] = all.size();
    entry.as_object()["elements"] = std::move(all);
    return entry;
}

}  // namespace grapevine::cli
