#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "control/log.hpp"
#include "control/status.hpp"
#include "keeper/rights.hpp"
#include "service/offer/probes.hpp"
#include "service/publication.hpp"
#include "storage/batch.hpp"

namespace grapevine::keeper {

/// All that a Keeper needs from outside. The daemon implements it with sockets, files and
/// processes, and the simulator with its world. An implementation decides nothing about services.
///
/// Callbacks run on the thread of the keeper. Each is an input of its own, so it runs later, unless
/// it reports a refusal. It does nothing if the keeper has ended.
class Driver {
public:
    using Task = std::function<void()>;
    template <typename T>
    using Reply = std::function<void(const Outcome<T>&)>;
    using TakeMembers = std::function<void(Outcome<std::vector<control::MemberView>>)>;
    /// What it stands for ends when it is destroyed.
    using Handle = std::shared_ptr<void>;

    virtual ~Driver() = default;

    // -- Time --
    [[nodiscard]] virtual Instant now() const = 0;
    [[nodiscard]] virtual service::Moment moment() const = 0;
    /// Asks for a call of `Keeper::advance`, in the place of the last such request.
    virtual void wake_at(Instant deadline) = 0;
    /// Runs `task` after the present input. Other inputs get their turn between such tasks.
    virtual void defer(Task task) = 0;

    // -- This host --
    /// Writes keep their order.
    virtual void store(const storage::Batch& batch, Reply<void> done) = 0;
    /// Runs one check of the instance, which listens at `address`. False if the host cannot run it
    /// now; `done` is then not called.
    virtual bool run_check(const service::Registration& instance, std::size_t check,
                           const std::string& address,
                           std::function<void(service::Health::Result)> done) = 0;
    /// Probes the port of another host's instance, or runs its check. False as above.
    virtual bool probe(const service::Probes::Ask& ask,
                       std::function<void(service::Health::Result)> done) = 0;
    /// Whether a program on this host listens there with TCP. It opens no connection. Empty: the
    /// kernel has not answered.
    [[nodiscard]] virtual std::optional<bool> is_listening(const std::string& address,
                                                           std::uint64_t port) const = 0;
    [[nodiscard]] virtual service::Process identify_process(std::int64_t pid) const = 0;
    /// Whether an id of a process means the same to this process as to the daemon.
    [[nodiscard]] virtual bool shares_process_ids(std::int64_t /*pid*/) const { return true; }
    /// Refuses a process that has ended.
    [[nodiscard]] virtual Outcome<Handle> watch_process(const service::Process& process,
                                                        Task ended) = 0;
    [[nodiscard]] virtual CheckScope check_scope() const = 0;
    /// How long a drain waits for readers that cannot confirm.
    [[nodiscard]] virtual Duration reader_delay() const = 0;
    /// For the subscribers of the overlay's events.
    virtual void publish(control::LogItem::Service change) = 0;
    virtual void log(control::Severity severity, std::string_view area,
                     const std::string& text) = 0;

    // -- The overlay, which refuses while it does not run. See overlay/services.hpp. --
    virtual void read_members(TakeMembers done) = 0;
    virtual void read_entries(const std::string& after, Reply<service::EntryPage> done) = 0;
    virtual void write_entries(service::EntryWrites entries, Reply<void> done) = 0;
    virtual void watch_paths(std::vector<MemberId> hosts) = 0;
    /// Does nothing if the member has returned meanwhile.
    virtual void forget_member(MemberId member) = 0;
    /// Says hello once.
    virtual void contact(const Endpoint& address) = 0;
    virtual void try_addresses(std::vector<MemberId> hosts,
                               Reply<service::AnsweredAddresses> done) = 0;

    /// A query with the name kReadersQuery.
    struct Question {
        std::vector<MemberId> hosts;
        Bytes payload;
        Duration patience{};
        std::function<void(MemberId host, const Bytes& answer)> answered;
        Task ended;
    };
    [[nodiscard]] virtual Handle ask_hosts(Question question) = 0;
    virtual void answer_host(MemberId host, std::uint64_t number, Bytes payload) = 0;
};

}  // namespace grapevine::keeper
