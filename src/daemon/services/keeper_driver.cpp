#include "daemon/services/keeper_driver.hpp"

#include <algorithm>
#include <array>
#include <unistd.h>
#include <utility>

#include "base/query_names.hpp"
#include "base/text.hpp"
#include "daemon/pump/interfaces.hpp"
#include "daemon/pump/overlay_pump.hpp"
#include "daemon/services/saved_services.hpp"
#include "runtime/clock.hpp"
#include "runtime/http/http_client.hpp"
#include "runtime/log.hpp"
#include "runtime/net/server_owner.hpp"
#include "runtime/os_random.hpp"
#include "runtime/process/process_watch.hpp"

namespace grapevine::daemon {
namespace {

bool is_own_name(const std::string& name) {
    std::array<char, 256> own{};
    return name == "localhost" ||
           (::gethostname(own.data(), own.size() - 1) == 0 && name == own.data());
}

/// Loopback, an address of an interface, or the name of this host.
bool is_of_this_host(const std::string& address) {
    const auto endpoint = Endpoint::parse(join_port(address, 1));
    if (!endpoint) return is_own_name(address);
    // A connection to 0.0.0.0 goes to loopback. Nomad has its own agents checked in this way.
    if (endpoint->is_loopback() || endpoint->is_unspecified()) return true;
    return std::ranges::any_of(interface_addresses(),
                               [&](const Endpoint& own) { return own.ip == endpoint->ip; });
}

MemberId member_of(const control::QueryMember& member) {
    return MemberId(parse_number<std::uint64_t>(member.id, 16).value_or(0));
}

void pass_answer(const keeper::Driver::Question& question,
                 const Outcome<control::QueryItem>& item) {
    if (!item) return question.ended();
    if (const auto* const answer = std::get_if<control::QueryAnswer>(&*item))
        return question.answered(member_of(answer->member), answer->payload);
    question.ended();
}

class KeeperDriver final : public keeper::Driver {
public:
    KeeperDriver(const KeeperContext& host, std::shared_ptr<client::EventLog> log,
                 const keeper::Keeper::Start& start)
        : host_(host), overlay_(start.overlay), log_(std::move(log)), keeper_(*this, start) {}

    [[nodiscard]] keeper::Keeper& services() { return keeper_; }

    [[nodiscard]] Instant now() const override { return host_.loop.now(); }
    [[nodiscard]] service::Moment moment() const override { return {now(), runtime::wall_now()}; }
    void wake_at(Instant deadline) override { timer_.arm(deadline); }
    void defer(Task task) override { host_.loop.post_yielding(std::move(task)); }

    void store(const storage::Batch& batch, Reply<void> done) override {
        host_.store.write(batch,
                          [&loop = host_.loop, done = std::move(done)](Outcome<void> written) {
                              loop.post([done, written = std::move(written)] { done(written); });
                          });
    }
    bool run_check(const service::Registration& instance, std::size_t check,
                   const std::string& address, Prober::Done done) override {
        if (!host_.prober.start()) return false;
        Prober::Target target{address, instance.spec.port, overlay_, std::nullopt};
        if (!instance.is_file) target.registrant = instance.by;
        host_.prober.run(instance.spec.checks[check], target, std::move(done));
        return true;
    }
    bool probe(const service::Probes::Ask& ask, Prober::Done done) override {
        if (!host_.prober.start()) return false;
        const control::ServiceCheck of_port{
            .type = control::CheckType::tcp,
            .timeout_ms = service::kProbeTimeout / std::chrono::milliseconds(1)};
        // Another host has chosen the check, so it has the rights of a token that does not exist.
        const control::Applicant stranger{.token = "another host"};
        host_.prober.run(ask.check.value_or(of_port), {ask.address, ask.port, overlay_, stranger},
                         std::move(done));
        return true;
    }
    [[nodiscard]] std::optional<bool> is_listening(const std::string& address,
                                                   std::uint64_t port) const override {
        const auto endpoint = Endpoint::parse(join_port(address, port));
        return endpoint ? runtime::is_listening(*endpoint) : false;
    }
    [[nodiscard]] bool shares_process_ids(std::int64_t pid) const override {
        return !runtime::is_in_inner_pid_namespace(pid);
    }
    [[nodiscard]] service::Process identify_process(std::int64_t pid) const override {
        const runtime::ProcessIdentity process = runtime::identify_process(pid);
        return {.pid = process.pid, .started = process.started, .boot = process.boot};
    }
    [[nodiscard]] Outcome<Handle> watch_process(const service::Process& process,
                                                Task ended) override {
        auto watch = runtime::ProcessWatch::open(
            host_.loop, {.pid = process.pid, .started = process.started, .boot = process.boot},
            std::move(ended));
        if (!watch) return std::unexpected(watch.error());
        return std::make_shared<runtime::ProcessWatch>(*std::move(watch));
    }
    [[nodiscard]] keeper::CheckScope check_scope() const override {
        return check_scope_of(host_.config.check_networks);
    }
    [[nodiscard]] Duration reader_delay() const override {
        return std::chrono::seconds(std::max<std::int64_t>(host_.config.reader_delay_seconds,
                                                           host_.config.dns.ttl_seconds));
    }
    void publish(control::LogItem::Service change) override {
        log_->append(now(), {0, runtime::wall_now(), std::move(change)});
    }
    void log(control::Severity severity, std::string_view area, const std::string& text) override {
        using runtime::log::Level;
        constexpr std::array kLevels = {Level::info, Level::warn, Level::error};
        runtime::log::format_and_write(kLevels.at(static_cast<std::size_t>(severity)), area, "{}",
                                       text);
    }

    void read_members(TakeMembers done) override {
        host_.control.on(overlay_, control::kListMembers, std::move(done));
    }
    void read_entries(const std::string& after, Reply<service::EntryPage> done) override {
        host_.control.on(
            overlay_,
            [after](control::Overlay& overlay) { return as_pump(overlay).read_services(after); },
            std::move(done));
    }
    void write_entries(service::EntryWrites entries, Reply<void> done) override {
        host_.control.on(
            overlay_,
            [entries = std::move(entries)](control::Overlay& overlay) {
                return as_pump(overlay).write_services(entries);
            },
            std::move(done));
    }
    void watch_paths(std::vector<MemberId> hosts) override {
        tell([hosts = std::move(hosts)](OverlayPump& pump) { pump.watch_paths(hosts); });
    }
    void forget_member(MemberId member) override {
        host_.control.on(
            overlay_,
            [member](control::NativeOverlay& overlay) {
                return overlay.forget(control::id_text(member));
            },
            [](const Outcome<void>&) {});
    }
    void contact(const Endpoint& address) override {
        tell([address](OverlayPump& pump) { pump.contact(address); });
    }
    void try_addresses(std::vector<MemberId> hosts,
                       Reply<service::AnsweredAddresses> done) override {
        host_.control.on(
            overlay_,
            [hosts = std::move(hosts)](
                control::Overlay& overlay) -> Outcome<service::AnsweredAddresses> {
                return as_pump(overlay).try_addresses(hosts);
            },
            std::move(done));
    }
    [[nodiscard]] Handle ask_hosts(Question question) override {
        return host_.control.query(
            overlay_,
            {.name = std::string(kReadersQuery),
             .payload = question.payload,
             .patience_ms = std::chrono::ceil<std::chrono::milliseconds>(question.patience).count(),
             .members = question.hosts},
            [question](const Outcome<control::QueryItem>& item) { pass_answer(question, item); });
    }
    void answer_host(MemberId host, std::uint64_t number, Bytes payload) override {
        tell([host, number, payload = std::move(payload)](OverlayPump& pump) {
            pump.answer_query(host, number, client::QueryDesk::Verdict::answered, payload);
        });
    }

private:
    /// A refusal means that the overlay does not run. It gets its paths again when it starts, and
    /// nobody waits for its answers.
    void tell(std::function<void(OverlayPump&)> call) {
        host_.control.on(
            overlay_,
            [call = std::move(call)](control::Overlay& overlay) -> Outcome<void> {
                call(as_pump(overlay));
                return {};
            },
            [](const Outcome<void>&) {});
    }

    KeeperContext host_;
    std::string overlay_;
    std::shared_ptr<client::EventLog> log_;
    runtime::Timer timer_{host_.loop, [this] { keeper_.advance(); }};
    keeper::Keeper keeper_;
};

}  // namespace

Outcome<std::shared_ptr<keeper::Keeper>> open_keeper(const KeeperContext& host,
                                                     const std::string& overlay,
                                                     std::shared_ptr<client::EventLog> log) {
    const service::ServiceStore layout = service_store_of(overlay, host.loop.now());
    auto stored = GV_TRY(load_services(host.store, layout, {host.loop.now(), runtime::wall_now()}));
    auto history = GV_TRY(host.store.list(status::History::bucket_of(overlay)));
    keeper::Keeper::Start start{overlay, layout, std::move(stored), std::move(history),
                                runtime::os_random_seed()};
    if (!host.config.xds.bind.empty())
        start.reader_return_time = service::ReaderBook::kGrpcReturnTime;
    const auto driver = std::make_shared<KeeperDriver>(host, std::move(log), start);
    return std::shared_ptr<keeper::Keeper>(driver, &driver->services());
}

keeper::CheckScope check_scope_of(std::vector<std::string> networks) {
    return {std::move(networks), is_of_this_host,
            [](const std::string& url) -> Outcome<std::string> {
                return GV_TRY(runtime::HttpUrl::parse(url)).host;
            }};
}

}  // namespace grapevine::daemon
