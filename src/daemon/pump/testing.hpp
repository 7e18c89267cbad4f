#pragma once

#include <functional>
#include <gtest/gtest.h>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "daemon/host/definitions.hpp"
#include "daemon/pump/pump.hpp"
#include "runtime/testing.hpp"

// For the tests of the parts of a pump.
namespace grapevine::daemon {

/// A started pump on loopback that is alone in its overlay, with a disk that the test controls.
class PumpTest : public ::testing::Test {
protected:
    void SetUp() override {
        control::OverlaySpec spec;
        spec.name = "test";
        spec.keys = {fresh_key()};
        overlay::Settings settings = settings_of(completed(spec, "here"));
        const Endpoint loopback = Endpoint::v4(127, 0, 0, 1, 0);
        settings.addresses = {loopback};
        pump_ = Pump::open(loop_, resolver_, loopback, std::move(settings), start_of({}, {}),
                           make_sinks(), {})
                    .value();
        ASSERT_TRUE(wait<void>([&](const auto& reply) { pump_->start(reply); }));
    }

    void until(const std::function<bool()>& condition) {
        ASSERT_TRUE(runtime::run_until(loop_, condition));
    }
    /// Waits for the reply that `begin` is given.
    template <typename T>
    Outcome<T> wait(const std::function<void(control::Reply<T>)>& begin) {
        std::optional<Outcome<T>> answer;
        begin([&](Outcome<T> given) { answer = std::move(given); });
        until([&] { return answer.has_value(); });
        return answer.value_or(refuse(Refusal::Code::internal, "no answer"));
    }
    /// Waits until the last change is on the disk.
    Outcome<void> written() {
        return wait<void>([&](const auto& reply) { pump_->when_written(reply); });
    }
    /// The items of one kind that the pump has reported.
    template <typename Item>
    [[nodiscard]] std::vector<Item> reported() const {
        std::vector<Item> items;
        for (const control::LogItem& each : news_) {
            if (const auto* const item = std::get_if<Item>(&each.what)) items.push_back(*item);
        }
        return items;
    }

    runtime::Loop loop_;
    runtime::Resolver resolver_;
    Outcome<void> disk_;  ///< The result of every write.
    std::vector<control::LogItem> news_;
    std::vector<client::QueryDesk::Query> queries_;  ///< For the applications of this host.
    std::unique_ptr<Pump> pump_;

private:
    OverlayPump::Sinks make_sinks() {
        const auto persist = [this](const auto& /*batch*/, control::Reply<void> done) {
            loop_.post([done = std::move(done), result = disk_] { done(result); });
        };
        return {
            .persist = persist,
            .persist_map = persist,
            .news =
                [this](const std::vector<control::LogItem>& items) {
                    news_.insert(news_.end(), items.begin(), items.end());
                },
            .retain = [](client::EventLog::Limits /*limits*/) {},
            .query =
                [this](client::QueryDesk::Query query) { queries_.push_back(std::move(query)); }};
    }
};

}  // namespace grapevine::daemon
