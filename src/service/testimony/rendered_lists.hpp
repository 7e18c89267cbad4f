#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "control/conditions.hpp"
#include "service/notes.hpp"
#include "service/overlay_time.hpp"
#include "service/reader_book.hpp"

namespace grapevine::service {

/// Notices when the files of a renderer on this host name none of the instances that a service has
/// now. A proxy then fails every request, although all daemons and instances are well.
///
/// It asks each renderer to confirm every change, and remembers the list that it last confirmed. A
/// renderer that has ended, refuses a list or fails to reload confirms none. Its lists are stored,
/// and stay until it returns or a person dismisses them. Templates that read all services are not
/// watched.
///
/// While the files still name a present instance, only some requests fail. That is a warning, and
/// only for a renderer that is disconnected: a connected one reports its own failures.
class RenderedLists {
public:
    /// A renderer that is connected has this time for a change. The default pace needs 6 s.
    static constexpr Duration kReloadTime = ReaderBook::kDropTime;

    /// Both outlive it.
    RenderedLists(const Catalogue& catalogue, const OverlayTime& time,
                  const std::vector<RenderedList>& stored);

    /// Once a second, with the renderers that are connected. Returns what to ask them.
    [[nodiscard]] std::vector<ReaderBook::Demand> tick(
        Instant now, const std::map<ReaderBook::Number, const control::AttachedReader*>& renderers);
    /// See control::ServiceReaders.
    void has_list(ReaderBook::Number reader, const std::string& name, std::uint64_t index,
                  const std::string& refusal);
    /// Forgets the lists of this service that it testifies or warns about.
    void forget(const std::string& name);

    [[nodiscard]] std::vector<Testimony> testimonies() const;
    void add_conditions(const std::string& overlay, std::vector<control::Condition>& found) const;
    [[nodiscard]] std::vector<RenderedList> stored() const;

private:
    using Marks = std::vector<std::uint32_t>;
    struct Watched {
        RenderedList confirmed;
        ReaderBook::Number reader = 0;  ///< 0: it is not connected.
        std::uint64_t index = 0;        ///< Of the list that `present` is from.
        Marks present{};
        /// The list that it is asked to confirm; one at a time.
        std::optional<std::pair<std::uint64_t, Marks>> asked{};
        Instant asked_at{};
        std::uint64_t refused_index = 0;  ///< 0: its last answer was no refusal.
        Instant outdated_since = kNever;
        /// When the renderer was last connected. A restart of the daemon does not renew its time.
        Instant connected_at = Instant::min();
        /// The renderer stays away, and its list has both present and removed instances.
        bool has_missed_removal = false;
    };

    [[nodiscard]] Marks marks_of(const std::string& name) const;
    void add(ReaderBook::Number number, const control::AttachedReader& renderer,
             const std::string& name);

    const Catalogue& catalogue_;
    const OverlayTime& time_;
    /// By the id of the renderer, and by service.
    std::map<std::pair<std::string, std::string>, Watched> lists_;
};

}  // namespace grapevine::service
