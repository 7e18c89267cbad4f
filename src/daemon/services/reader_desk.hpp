#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/lifetime.hpp"
#include "client/query_desk.hpp"
#include "control/control.hpp"
#include "runtime/loop.hpp"
#include "service/reader_book.hpp"
#include "service/registry.hpp"
#include "service/survey.hpp"

namespace grapevine::daemon {

/// Drives the service::ReaderBook and the surveys of one overlay. On the thread of the API.
class ReaderDesk final : public control::ServiceReaders {
public:
    /// All that it refers to outlives the desk.
    struct Context {
        runtime::Loop& loop;
        control::Control& control;
        const std::string& overlay;
        service::Registry& registry;
        std::function<Duration()> delay;  ///< For readers that cannot confirm.
        /// Makes the driver of the registry end an input, which includes `advance`.
        std::function<void()> drain;
        Duration return_time;  ///< See service::ReaderBook::start.
    };

    explicit ReaderDesk(Context context) : context_(std::move(context)) {}
    ~ReaderDesk() override;
    ReaderDesk(const ReaderDesk&) = delete;
    ReaderDesk& operator=(const ReaderDesk&) = delete;

    /// A query with the name kReadersQuery.
    void asked(const client::QueryDesk::Query& query);
    /// After each input of the registry.
    void advance();

    // -- control::ServiceReaders --
    [[nodiscard]] Attachment attach(
        control::AttachedReader reader,
        std::function<void(const control::ListDemand&)> demand) override;
    void has_list(Number reader, const std::string& name, std::uint64_t index,
                  const std::string& refusal) override;
    void note(const control::PassingReader& reader) override;
    void survey(control::ReaderQuestion question,
                std::function<void(Outcome<control::ReadersView>)> reply) override;

private:
    struct Running {
        service::Survey survey;
        std::function<void(Outcome<control::ReadersView>)> reply;
        /// Of the instances of this host: the survey begins when they are published.
        std::uint64_t version = 0;
        Instant until{};
        std::shared_ptr<void> query{};
    };

    /// Inputs come from within streams that `advance` writes to, so it runs in the next turn.
    void advance_soon();
    void perform(service::ReaderBook::Action action);
    /// Nothing while it is not over.
    std::optional<Outcome<control::ReadersView>> step(Running& running);
    void take(Running& running, const Outcome<control::QueryItem>& item);

    Context context_;
    service::ReaderBook book_{context_.registry.catalogue()};
    std::uint64_t published_version_ = 0;  ///< Of the book.
    std::map<Number, std::function<void(const control::ListDemand&)>> demands_;
    std::list<Running> surveys_;  ///< At most kSurveysMax.
    bool has_started_ = false;
    bool is_posted_ = false;
    runtime::Timer timer_{context_.loop, [this] { context_.drain(); }};
    Lifetime lifetime_;
};

}  // namespace grapevine::daemon
