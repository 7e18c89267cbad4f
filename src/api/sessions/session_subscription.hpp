#pragma once

#include <memory>
#include <string>

#include "api/json/decode.hpp"
#include "api/limits.hpp"
#include "api/sessions/session.hpp"
#include "client/log_reader.hpp"

namespace grapevine::api {

/// A `client::LogReader` in a session. Unlike those of a `Feed`, its cursors have sequences.
///
/// It pauses after `kSubscriptionWindowBytes`, until the client puts it again. So a client can
/// always read its stream with bounded memory, and a slow subscription delays no other part.
class SessionSubscription final : public SessionPart, private client::LogReader::Sink {
public:
    /// Refuses wrong patterns and cursors. To begin now, or at a position without sequences, it
    /// reads the earlier events of the log once.
    [[nodiscard]] static Outcome<std::shared_ptr<SessionSubscription>> open(
        std::shared_ptr<control::Log> log, SubscribeMessage wanted);

    SessionSubscription(std::string name, client::LogReader reader)
        : name_(std::move(name)), reader_(std::move(reader)) {}

    /// See docs/reference/batches.md.
    void send_batches() { wants_batches_ = true; }
    /// For a client that has shown that it reads. One that never reads keeps the small window.
    void widen_window() { window_bytes_ = kBatchWindowBytes; }
    /// The log then has a dependent for as long as this subscription exists.
    void declare_adapter(control::Log& log) { adapter_ = log.declare_dependent(); }
    /// See client::LogReader.
    void account(control::ClientProgram program, const control::Backlog* earlier) {
        reader_.account(std::move(program), earlier);
    }
    void expect_progress(const control::Backlog* earlier) { reader_.expect_progress(earlier); }
    void wake_with(std::function<void()> wake) { reader_.wake_with(std::move(wake)); }
    void read_to(const client::Cursor& position) override { reader_.read_to(position); }
    [[nodiscard]] std::shared_ptr<const control::Backlog> backlog() const override {
        return reader_.backlog();
    }
    [[nodiscard]] std::string cursor() const { return reader_.cursor(); }
    void read(std::string& items, std::size_t bytes_max) override;
    void advance() override;
    [[nodiscard]] std::string last_items() override;

private:
    void take(const control::LogItem& item, std::string_view cursor) override;
    void take(const client::Missed& missed, std::string_view cursor) override;
    [[nodiscard]] bool wants_batches() const override { return wants_batches_; }
    void take_batch(const control::LogItem& item, ByteView batch, std::string_view cursor) override;
    [[nodiscard]] std::string position(std::string_view type,
                                       client::LogReader::Position news = {});

    std::string name_;
    client::LogReader reader_;
    std::shared_ptr<void> adapter_;
    std::string items_;  ///< Of the running `read`.
    std::size_t window_bytes_ = kSubscriptionWindowBytes;
    std::size_t sent_bytes_ = 0;
    std::uint64_t reported_offset_ = 0;
    bool is_position_due_ = false;
    bool wants_batches_ = false;
};

boost::json::object position_item_schema(Schemas& schemas);
boost::json::object batch_item_schema(Schemas& schemas);

}  // namespace grapevine::api
