#pragma once

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>
#include <boost/json/value.hpp>
#include <cstddef>
#include <optional>
#include <string>
#include <utility>

#include "base/time.hpp"
#include "cli/views/text.hpp"

namespace grapevine::cli {

/// Lines about recent changes in a picture.
inline constexpr std::size_t kTopStoryLines = 8;

/// An overlay as `grapevine top` shows it, made of the daemon's answers.
class TopView {
public:
    /// `overlay`: GET /v1/overlays/O. `members`: GET .../members. Rates are those since the answer
    /// before. They are zero after the first one, and after a restart of the daemon.
    void update(Instant now, const boost::json::value& overlay, const boost::json::value& members);

    /// Items of GET .../events as a page.
    void add_news(const boost::json::value& page);

    /// What `grapevine status` shows: see cli/status/report.hpp.
    void set_report(boost::json::value report) { report_ = std::move(report); }

    /// At most `rows` lines (0: no limit), of which the report gets up to half. Members with
    /// problems come first; a line says how many are not shown.
    [[nodiscard]] std::string render(const Paint& paint, std::size_t rows) const;

    /// The same for a script.
    [[nodiscard]] boost::json::value to_json() const;

private:
    [[nodiscard]] std::string head(const Paint& paint) const;
    [[nodiscard]] std::string member_table(const Paint& paint, std::size_t rows) const;

    boost::json::value report_;
    boost::json::value overlay_;
    boost::json::array members_;  ///< In the order of the table.
    std::optional<Instant> updated_at_;
    boost::json::object rates_;  ///< Per second.
    boost::json::array story_;   ///< Lines, oldest first, at most kTopStoryLines.
};

}  // namespace grapevine::cli
