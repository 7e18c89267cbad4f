#pragma once

#include <gtest/gtest.h>
#include <optional>

#include "daemon/host/host.hpp"
#include "runtime/files/files.hpp"
#include "runtime/testing.hpp"

// For the tests of a host and of its parts.
namespace grapevine::daemon {

inline Config config_in(const std::filesystem::path& folder) {
    ConfigSources sources;
    sources.host_name = "here";
    sources.environment = {{"HOME", folder.string()}};
    return load_config_text(sources, "", "/etc/g.toml").value();
}

/// One started host with real sockets on loopback, asked as the API asks it.
class HostTest : public ::testing::Test {
protected:
    HostTest() {
        bool is_started = false;
        host_.start([&](const std::vector<Refusal>& refusals) {
            EXPECT_TRUE(refusals.empty());
            is_started = true;
        });
        until([&] { return is_started; });
    }

    void until(const std::function<bool()>& condition) {
        ASSERT_TRUE(runtime::run_until(loop_, condition));
    }
    /// Waits for the reply that `begin` is given.
    template <typename T>
    Outcome<T> wait(const std::function<void(control::Reply<T>)>& begin) {
        std::optional<Outcome<T>> answer;
        begin([&](Outcome<T> got) { answer = std::move(got); });
        until([&] { return answer.has_value(); });
        return *std::move(answer);
    }
    /// As Control::on, of overlay "a" if no other is named.
    template <typename Question>
    auto ask(Question question, const std::string& overlay = "a") {
        using T = typename decltype(control::question_form(&Question::operator()))::Answer;
        return wait<T>([&](const auto& reply) { host_.on(overlay, question, reply); });
    }
    Outcome<control::Decided<control::KeysView>> rotate(const std::string& overlay,
                                                        const control::RotateKeys& wanted = {}) {
        return ask([wanted](control::OverlayAdmin& native) { return native.rotate_keys(wanted); },
                   overlay);
    }
    Outcome<control::Decided<control::WipeView>> wipe(const control::Wipe& wanted) {
        return ask([wanted](control::OverlayAdmin& native) { return native.wipe(wanted); });
    }
    Outcome<control::Decided<control::RolloutView>> propose(const control::ProposeRollout& wanted) {
        return ask(
            [wanted](control::OverlayAdmin& native) { return native.propose_rollout(wanted); });
    }
    void publish_half_a_log() {
        // Two of these do not fit into the smallest log.
        const control::Publish wanted{.topic = "a", .payload = Bytes(std::size_t{700} * 1024)};
        ASSERT_TRUE(
            ask([wanted](control::Overlay& overlay, control::Reply<control::PublishReceipt> reply) {
                overlay.publish(wanted, std::move(reply));
            }));
    }
    static control::OverlaySpec spec_of(const std::string& name) {
        control::OverlaySpec spec;
        spec.name = name;
        spec.bind = "127.0.0.1:0";
        return spec;
    }
    control::OverlayView create(const std::string& name,
                                std::optional<std::vector<std::string>> operators = {}) {
        control::OverlaySpec spec = spec_of(name);
        spec.operators = std::move(operators);
        return wait<control::OverlayView>(
                   [&](const auto& reply) { host_.create_overlay(spec, reply); })
            .value();
    }
    control::OverlayView show(const std::string& name) {
        return wait<control::OverlayView>(
                   [&](const auto& reply) { host_.show_overlay(name, reply); })
            .value();
    }

    runtime::TemporaryDirectory folder_ = runtime::TemporaryDirectory::make("gv-host").value();
    runtime::Loop loop_;
    StoreGate store_{runtime::Store::open(folder_.path().string()).value()};
    runtime::Resolver resolver_;
    Workers workers_{1, loop_.clock()};
    Host host_{loop_, workers_, store_, resolver_, config_in(folder_.path())};
};

}  // namespace grapevine::daemon
