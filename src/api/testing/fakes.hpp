#pragma once

#include <algorithm>
#include <cassert>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/api.hpp"
#include "api/auth/token_book.hpp"
#include "api/http.hpp"
#include "api/testing/fake_control.hpp"
#include "base/bytes.hpp"

// A stand-in for the HTTP server, which keeps what it is given, for the tests of the API and its
// fuzz target. For the daemon see fake_control.hpp.
namespace grapevine::api::testing {

/// Accepts everything and keeps it pending until `drain`, which simulates a peer that reads.
class FakeStream : public StreamSink {
public:
    bool write(std::string_view chunk) override {
        if (is_gone) return false;
        pending += chunk.size();
        text += chunk;
        return true;
    }
    std::size_t pending_bytes() const override { return pending; }
    void on_drained(std::function<void()> wake) override { drained = std::move(wake); }
    void close() override { is_closed = true; }
    void on_closed(std::function<void()> gone) override { closed = std::move(gone); }
    void excuse_reader_while(const std::function<bool()>& busy) override { is_busy = busy; }

    void drain() {
        pending = 0;
        if (drained) drained();
    }
    void disconnect() {
        is_gone = true;
        if (closed) closed();
    }
    /// What came since the last call.
    std::string take() { return std::exchange(text, {}); }

    std::function<bool()> is_busy;

    std::string text;
    std::size_t pending = 0;
    bool is_closed = false;
    bool is_gone = false;
    std::function<void()> drained;
    std::function<void()> closed;
};

class FakeSocket : public SocketSink {
public:
    bool write(std::string_view message) override {
        if (is_gone) return false;
        pending += message.size();
        messages.emplace_back(message);
        return true;
    }
    std::size_t pending_bytes() const override { return pending; }
    void on_drained(std::function<void()> wake) override { drained = std::move(wake); }
    void on_messages(MessageHandler take) override { received = std::move(take); }
    void pause_reading(bool is_wanted) override { is_paused = is_wanted; }
    void close(std::uint16_t status, std::string_view) override { close_status = status; }
    void on_closed(std::function<void()> gone) override { closed = std::move(gone); }

    void receive(const std::string& message) { received({&message, 1}); }
    void drain() {
        pending = 0;
        if (drained) drained();
    }
    void disconnect() {
        is_gone = true;
        if (closed) closed();
    }
    std::vector<std::string> take() { return std::exchange(messages, {}); }

    std::vector<std::string> messages;
    std::size_t pending = 0;
    std::optional<std::uint16_t> close_status;
    bool is_gone = false;
    std::function<void()> drained;
    std::function<void()> closed;
    MessageHandler received;
    bool is_paused = false;
};

/// Keeps the answer, and asserts that there is only one.
class FakeExchange : public Exchange {
public:
    void reply(Response answer) override {
        count_answer();
        if (answer.shared_body) answer.body = *answer.shared_body;
        response = std::move(answer);
    }
    std::shared_ptr<StreamSink> start_stream(Response head) override {
        count_answer();
        response = std::move(head);
        stream = std::make_shared<FakeStream>();
        return stream;
    }
    std::shared_ptr<SocketSink> accept_websocket(std::string_view chosen) override {
        count_answer();
        subprotocol = std::string(chosen);
        socket = std::make_shared<FakeSocket>();
        return socket;
    }

    std::optional<Response> response;
    std::shared_ptr<FakeStream> stream;
    std::shared_ptr<FakeSocket> socket;
    std::string subprotocol;
    int answer_count = 0;

private:
    void count_answer() {
        ++answer_count;
        assert(answer_count == 1 && "an exchange is answered once");
    }
};

/// A token book whose random bytes count up and whose hash is the reversed text.
class FakeTokens {
public:
    FakeTokens() : book(environment(), {}) {}

    TokenBook::Environment environment() {
        return {[this](std::size_t count) {
                    Bytes bytes(count, 0);
                    bytes.back() = ++counter_;
                    bytes.front() = counter_;
                    return bytes;
                },
                [](std::string_view text) { return std::string(text.rbegin(), text.rend()); },
                [this] { return WallTime{wall_ms++}; },
                [this](const TokenEntry& entry) -> Outcome<void> {
                    if (disk_refusal) return std::unexpected(*disk_refusal);
                    saved.push_back(entry);
                    return {};
                },
                [this](const std::string& id) -> Outcome<void> {
                    if (disk_refusal) return std::unexpected(*disk_refusal);
                    std::erase_if(saved, [&](const TokenEntry& entry) { return entry.id == id; });
                    return {};
                }};
    }
    std::string make(std::vector<Scope> scopes, std::vector<std::string> overlays = {"*"}) {
        auto created = book.create("", std::move(scopes), std::move(overlays));
        assert(created);
        return created->token;
    }

    std::vector<TokenEntry> saved;
    std::optional<Refusal> disk_refusal;
    std::int64_t wall_ms = 1000;

private:
    std::uint8_t counter_ = 0;

public:
    TokenBook book;
};

}  // namespace grapevine::api::testing
