#pragma once

#include "api/consul/api.hpp"
#include "api/testing/fakes.hpp"
#include "client/event_log.hpp"
#include "control/consul/flags.hpp"
#include "control/testing/listed_services.hpp"

// Consul's API over a stand-in daemon, for tests and the fuzz target.
namespace grapevine::api::consul::testing {

/// An overlay whose shared map has values.
struct MapOverlay : api::testing::FakeOverlay {
    using FakeOverlay::FakeOverlay;

    void list_state(const control::ListState& list,
                    control::Reply<control::StatePage> reply) override {
        control::StatePage page;
        auto each =
            list.after.empty() ? values.lower_bound(list.prefix) : values.upper_bound(list.after);
        for (; each != values.end() && each->first.starts_with(list.prefix); ++each) {
            if (page.entries.size() == list.limit) {
                page.next = page.entries.back().key;
                break;
            }
            page.entries.push_back(state(each->first, {}).value());
        }
        reply(page);
    }
    Outcome<control::StateEntryView> state(const std::string& key, const std::string&) override {
        if (!values.contains(key)) return refuse(Refusal::Code::not_found, "no such key", "");
        return control::StateEntryView{.key = key, .version = versions[key], .value = values[key]};
    }
    Outcome<control::StateEntryView> put_state(const control::PutState& wanted) override {
        values[wanted.key] = wanted.value;
        versions[wanted.key] = versions[wanted.key].next();
        if (wanted.flags != 0)
            values[control::flags_key_of(wanted.key)] =
                control::flags_value_of(versions[wanted.key], wanted.flags);
        return state(wanted.key, {});
    }
    Outcome<void> erase_state(const std::string& key, std::optional<Stamp>) override {
        values.erase(key);
        return {};
    }

    std::map<std::string, std::string> values;
    std::map<std::string, Stamp> versions;
};

struct Daemon : api::testing::FakeControl {
    Outcome<std::shared_ptr<control::Services>> services(const std::string&) override {
        return listed;
    }
    std::shared_ptr<control::Log> log(const std::string&) override { return changes; }
    Outcome<Passage> reach(const std::string&) override {
        return Passage{[this](auto visit) { visit(map); }, [](auto task) { task(); }};
    }

    std::shared_ptr<control::testing::ListedServices> listed =
        std::make_shared<control::testing::ListedServices>();
    std::shared_ptr<client::EventLog> changes =
        std::make_shared<client::EventLog>(client::EventLog::Limits(), "life");
    MapOverlay map{asked};
};

/// The overlay is "a", with an instance of "web" on our host. This host may read without a token.
struct Bench {
    Bench() : Bench(Anonymous::read) {}
    explicit Bench(Anonymous allowed) : anonymous(allowed) {
        services.add("web", 1).tags = {"blue"};
    }

    std::shared_ptr<api::testing::FakeExchange> send(Request request) {
        auto exchange = std::make_shared<api::testing::FakeExchange>();
        ticket = api.handle(now, std::move(request), exchange);
        return exchange;
    }
    static Request make(std::string method, const std::string& path, std::string token = {}) {
        return {std::move(method),
                "/v1/" + path,
                {{"host", "localhost:8500"}, {"x-consul-token", std::move(token)}},
                {},
                true};
    }

    Anonymous anonymous;
    Daemon daemon;
    control::testing::ListedServices& services = *daemon.listed;
    api::testing::FakeTokens tokens;
    std::string root = tokens.make({Scope::admin});
    Instant now{std::chrono::seconds(1)};
    std::optional<Api::Ticket> ticket;  ///< Of the last request.
    int wakes = 0;
    Api api{daemon,
            tokens.book,
            {.overlay = [] { return Outcome<std::string>("a"); },
             .on_due = [this] { ++wakes; },
             .anonymous = anonymous}};
};

}  // namespace grapevine::api::consul::testing
