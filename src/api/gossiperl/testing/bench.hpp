#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/gossiperl/api.hpp"
#include "api/testing/fakes.hpp"
#include "base/bytes.hpp"
#include "control/control.hpp"

// The old REST API over a daemon that is a stand-in, for tests and the fuzz target.
namespace grapevine::api::gossiperl::testing {

// What was asked, where it has no type in control/.
struct AskedSettings {
    std::string overlay;
    control::gossiperl::Settings settings;
    bool is_new = false;
};
struct AskedWindow {
    std::string window;
};

/// Keeps overlays as the daemon would, and remembers what was asked.
class FakeDaemon : public api::testing::FakeControl {
public:
    void list_overlays(control::Reply<std::vector<control::OverlayView>> reply) override {
        Outcome<std::vector<control::OverlayView>> views;
        const auto add = [&](const std::string& name, const std::string& protocol) {
            views->emplace_back().name = name;
            views->back().protocol = protocol;
        };
        for (const std::string& name : native_overlays) add(name, "grapevine");
        for (const auto& [name, unused] : overlays) add(name, "gossiperl");
        if (list_refusal) views = std::unexpected(*list_refusal);
        asked.emplace_back();
        later([reply = std::move(reply), views = std::move(views)] { reply(views); });
    }
    void create_gossiperl(const std::string& overlay, control::gossiperl::Settings settings,
                          control::Reply<void> reply) override {
        asked.emplace_back(AskedSettings{overlay, settings, true});
        if (!settings.member_name) settings.member_name = overlay + "@made-up";
        if (!refusal) overlays[overlay] = std::move(settings);
        give(std::move(reply), {});
    }
    void change_gossiperl(const std::string& overlay, control::gossiperl::Settings settings,
                          control::Reply<void> reply) override {
        asked.emplace_back(AskedSettings{overlay, settings});
        auto answer = known(overlay);
        if (change_refusal) answer = std::unexpected(*change_refusal);
        if (answer && !refusal) overlays[overlay] = std::move(settings);
        give(std::move(reply), std::move(answer));
    }
    void remove_overlay(const std::string& overlay, control::Reply<void> reply) override {
        auto answer = known(overlay);
        if (!refusal) overlays.erase(overlay);
        give(std::move(reply), std::move(answer));
    }

    static control::gossiperl::Settings settings(std::string name = "alpha") {
        control::gossiperl::Settings settings;
        settings.member_name = std::move(name);
        settings.ip = "127.0.0.1";
        settings.port = 6666;
        settings.secret = "a-secret";
        settings.symmetric_key = "a-key";
        return settings;
    }

    std::map<std::string, control::gossiperl::Settings> overlays;
    std::vector<std::string> native_overlays = {"native"};
    std::optional<Refusal> list_refusal;  ///< `refusal` is for all but lists.
    std::optional<Refusal> change_refusal;
    std::vector<control::gossiperl::MemberView> members;
    std::vector<control::gossiperl::SubscriptionView> subscriptions;
    std::vector<control::gossiperl::Series> series;

private:
    class FakeOverlay : public control::Overlay, public control::GossiperlOverlay {
    public:
        FakeOverlay(FakeDaemon& daemon, std::string name)
            : daemon_(daemon), name_(std::move(name)) {}
        control::GossiperlOverlay* gossiperl() override { return this; }
        control::OverlayView view() const override { return {}; }
        std::vector<control::MemberView> members() const override { return {}; }
        Outcome<control::MemberView> member(const std::string&) const override {
            return control::MemberView();
        }
        void publish(control::Publication, control::Reply<control::PublishReceipt>) override {
            assert(false && "the old REST API sends digests");
        }
        Outcome<control::gossiperl::StatisticsView> statistics(
            const std::string& window) const override {
            daemon_.asked.emplace_back(AskedWindow{window});
            return control::gossiperl::StatisticsView{window, daemon_.series};
        }
        control::gossiperl::Settings gossiperl_settings() const override {
            return daemon_.overlays.at(name_);
        }
        std::vector<control::gossiperl::MemberView> gossiperl_members() const override {
            return daemon_.members;
        }
        std::vector<control::gossiperl::SubscriptionView> subscriptions() const override {
            return daemon_.subscriptions;
        }
        Outcome<void> send_digest(control::gossiperl::Digest digest) override {
            daemon_.asked.emplace_back(std::move(digest));
            return {};
        }

    private:
        FakeDaemon& daemon_;
        std::string name_;
    };

    [[nodiscard]] Outcome<void> known(const std::string& overlay) const {
        if (overlays.contains(overlay)) return {};
        return refuse(Refusal::Code::not_found, "no such overlay", "", "overlay");
    }
    Outcome<Passage> reach(const std::string& name) override {
        auto passage = FakeControl::reach("a");
        if (!passage) return passage;
        GV_TRY_VOID(known(name));
        passage->there = [this, name](auto visit) {
            FakeOverlay overlay(*this, name);
            visit(overlay);
        };
        return passage;
    }
};

/// The API, one overlay "o" of the old protocol, both logins, and short ways to ask.
struct Bench {
    Bench() { daemon.overlays["o"] = FakeDaemon::settings(); }

    static std::string basic(std::string_view name, std::string_view password) {
        const std::string text = std::string(name) + ":" + std::string(password);
        return "Basic " + to_base64(as_bytes(text));
    }
    Response send(std::string method, std::string target, Headers headers = {},
                  std::string body = {}) {
        return *start(std::move(method), std::move(target), std::move(headers), std::move(body))
                    ->response;
    }
    std::shared_ptr<api::testing::FakeExchange> start(std::string method, std::string target,
                                                      Headers headers = {}, std::string body = {}) {
        Request request;
        request.method = std::move(method);
        request.target = std::move(target);
        request.headers = std::move(headers);
        request.body = std::move(body);
        auto exchange = std::make_shared<api::testing::FakeExchange>();
        api.handle(now, std::move(request), exchange);
        return exchange;
    }
    Response as_user(std::string method, std::string target, std::string body = {}) {
        return send(std::move(method), std::move(target),
                    {{"authorization", basic("user", "userpass")}}, std::move(body));
    }
    Response as_superuser(std::string method, std::string target) {
        return send(std::move(method), std::move(target),
                    {{"authorization", basic("super", "superpass")}});
    }
    /// With the token of "o".
    Response as_holder(std::string method, std::string target, std::string body = {}) {
        return send(std::move(method), std::move(target), {{"x-session-token", token("o")}},
                    std::move(body));
    }
    /// As GET /tokens shows it; empty if it does not.
    std::string token(const std::string& overlay) {
        const std::string body = as_superuser("GET", "/tokens").body;
        const std::string key = "{\"" + overlay + "\":\"";
        const std::size_t at = body.find(key);
        return at == std::string::npos ? "" : body.substr(at + key.size(), 36);
    }
    static std::string header(const Response& response, std::string_view name) {
        const auto found = std::ranges::find(response.headers, name,
                                             [](const auto& entry) { return entry.first; });
        return found == response.headers.end() ? "" : found->second;
    }

    FakeDaemon daemon;
    WallTime now{1'400'000'000'999};
    Outcome<std::optional<Credentials>> reread = std::nullopt;
    std::uint8_t random_counter = 0;
    Api api{daemon,
            {{Login{"user", "userpass"}, Login{"super", "superpass"}},
             [this](std::size_t count) {
                 Bytes bytes(count, 0xff);
                 bytes.back() = ++random_counter;
                 return bytes;
             },
             [this] { return reread; }}};
};

}  // namespace grapevine::api::gossiperl::testing
