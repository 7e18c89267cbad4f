#pragma once

#include <boost/json/value.hpp>
#include <cstddef>
#include <string>
#include <vector>

#include "cli/views/text.hpp"

// A report of report.hpp, for people. All texts are safe to print.
namespace grapevine::cli {

/// The verdict, each problem with its start, cause, effects and cure, and then the drains.
std::string status_report_page(const boost::json::value& report, const Paint& paint);

/// The same if it has at most `lines` lines. Otherwise the verdict and as many headlines as fit.
std::string short_report(const boost::json::value& report, const Paint& paint, std::size_t lines);

/// The verdict, and one line for each problem. Without line feeds.
std::vector<std::string> report_headlines(const boost::json::value& report, const Paint& paint);

}  // namespace grapevine::cli
