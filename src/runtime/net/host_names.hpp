#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace grapevine::runtime {

/// The names by which programs on this host may find it over loopback, in lower case: its host
/// name, and its neighbours or those of "localhost" in /etc/hosts. No other host can take such a
/// name, because this host reads the file before it asks DNS.
[[nodiscard]] std::vector<std::string> loopback_names(const std::string& host_name);

/// The same from the content of the file (hosts(5)).
[[nodiscard]] std::vector<std::string> loopback_names(const std::string& host_name,
                                                      std::string_view hosts_file);

}  // namespace grapevine::runtime
