#include "runtime/net/host_names.hpp"

#include <algorithm>
#include <sstream>

#include "base/endpoint.hpp"
#include "base/text.hpp"
#include "runtime/files/files.hpp"

namespace grapevine::runtime {
namespace {

/// Larger files are block lists of advertisers, and not read.
constexpr std::size_t kHostsFileBytesMax = std::size_t{1} << 20;

bool is_loopback_address(const std::string& text) {
    const bool is_v6 = text.find(':') != std::string::npos;
    const auto endpoint = Endpoint::parse(is_v6 ? "[" + text + "]:1" : text + ":1");
    return endpoint && endpoint->is_loopback();
}

}  // namespace

std::vector<std::string> loopback_names(const std::string& host_name) {
    const auto content = read_file("/etc/hosts", kHostsFileBytesMax);
    return loopback_names(host_name, content ? as_text(*content) : std::string_view());
}

std::vector<std::string> loopback_names(const std::string& host_name, std::string_view hosts_file) {
    const std::string own = to_lower(host_name);
    std::vector<std::string> names;
    if (!own.empty()) names.push_back(own);
    std::istringstream lines{std::string(hosts_file)};
    for (std::string line; std::getline(lines, line);) {
        std::istringstream words(line.substr(0, line.find('#')));
        std::string address;
        if (!(words >> address) || !is_loopback_address(address)) continue;
        std::vector<std::string> aliases;
        for (std::string word; words >> word;) aliases.push_back(to_lower(word));
        const bool is_ours = std::ranges::any_of(aliases, [&own](const std::string& name) {
            return name == own || name == "localhost";
        });
        if (is_ours) names.insert(names.end(), aliases.begin(), aliases.end());
    }
    std::ranges::sort(names);
    names.erase(std::ranges::unique(names).begin(), names.end());
    return names;
}

}  // namespace grapevine::runtime
