#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <string_view>
#include <utility>

#include "base/lifetime.hpp"
#include "client/query_desk.hpp"
#include "control/queries.hpp"
#include "daemon/pump/pump_context.hpp"
#include "daemon/pump/queries/query_run.hpp"
#include "protocol/query/query.hpp"

namespace grapevine::daemon {

/// The queries of applications in a native overlay: sends ours to the members, and receives theirs.
/// It answers the built-in queries itself, and passes the others on.
class NamedQueries {
public:
    /// Takes a query for the applications of this host, which `answer_query` answers. May be empty.
    using Deliver = std::function<void(client::QueryDesk::Query)>;

    NamedQueries(const PumpContext& pump, Deliver deliver)
        : pump_(pump), deliver_(std::move(deliver)) {}
    /// Refuses the queries that are open.
    ~NamedQueries();

    // See OverlayPump.
    void query(std::uint64_t ticket, control::AskQuery wanted, control::QueryTaker take);
    void end_query(std::uint64_t ticket);
    void answer_query(MemberId to, std::uint64_t number, client::QueryDesk::Verdict verdict,
                      Bytes payload);

    void on_answered(const overlay::Overlay::Answered& answered);
    void on_asked(overlay::Overlay::Asked asked);
    /// Returns false if the question was not one of these queries.
    bool on_gathered(const overlay::Overlay::Gathered& gathered);

private:
    [[nodiscard]] Bytes built_in_answer(std::string_view name) const;
    void reply(MemberId to, std::uint64_t number, const protocol::QueryReply& what);

    const PumpContext& pump_;
    overlay::Overlay& overlay_ = pump_.overlay;
    Deliver deliver_;
    std::map<std::uint64_t, QueryRun> queries_;  ///< By the number of the question.
    Lifetime lifetime_;
};

}  // namespace grapevine::daemon
