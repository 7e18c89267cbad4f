#pragma once

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "base/lifetime.hpp"
#include "keeper/driver.hpp"
#include "keeper/relays.hpp"
#include "service/reader_book.hpp"
#include "service/registry.hpp"
#include "service/survey.hpp"
#include "service/testimony/caller_watch.hpp"
#include "service/testimony/rendered_lists.hpp"

namespace grapevine::keeper {

/// The part of a Keeper that knows who reads which service here and whether they get an instance,
/// and asks the other hosts about their readers for a drain.
class Readers final : public control::ServiceReaders {
public:
    /// `advance_all` is Keeper::advance. `return_time`: see service::ReaderBook::start.
    Readers(Driver& driver, service::Registry& registry, Driver::Task advance_all,
            Duration return_time, service::StoredReaders stored)
        : driver_(driver),
          registry_(registry),
          advance_all_(std::move(advance_all)),
          return_time_(return_time),
          stored_(std::move(stored)) {
        book_.expect(driver_.now(), stored_);
    }
    ~Readers() override;
    Readers(const Readers&) = delete;
    Readers& operator=(const Readers&) = delete;

    /// Another host has sent this with Driver::ask_hosts.
    void asked(MemberId from, std::uint64_t number, const Bytes& payload, Duration patience);
    [[nodiscard]] const service::ReaderBook& book() const { return book_; }
    [[nodiscard]] service::SlowProbes& slow_probes() { return slow_probes_; }
    [[nodiscard]] const service::SlowProbes& slow_probes() const { return slow_probes_; }
    /// Once a second. `absent`: see service::CallerWatch::set_absent. `is_awaited`: a request still
    /// waits for a change of this service.
    void tick(std::vector<std::string> absent,
              const std::function<bool(const std::string&)>& is_awaited);
    /// One for each service of which the callers here get no instance, the insistent ones first.
    [[nodiscard]] std::vector<service::Testimony> testimonies() const;
    /// A person says that what they lack is gone for good.
    void withdraw_testimony(const std::string& name);
    void check_invariants() const;
    /// From within Keeper::advance.
    void note_eviction(MemberId host) {
        if (host != registry_.self()) book_.note_eviction(driver_.now(), host);
    }
    void add_conditions(const std::string& overlay, std::vector<control::Condition>& found) const;
    /// Has the readers stored, if they have changed.
    void save();
    /// The daemon ends. Its readers lose their connections, and keep their lists.
    void close();
    /// After each input of the registry.
    void advance();
    [[nodiscard]] Instant deadline() const { return deadline_; }

    // -- control::ServiceReaders --
    [[nodiscard]] Attachment attach(
        control::AttachedReader reader,
        std::function<void(const control::ListDemand&)> demand) override;
    void has_list(Number reader, const std::string& name, std::uint64_t index,
                  const std::string& refusal) override;
    void has_dropped(Number reader, const std::string& name, MemberId evicted,
                     const std::string& refusal) override;
    void note(const control::PassingReader& reader) override;
    void note_caller(const std::string& name, control::CallerWish wish, control::Asking asking,
                     Duration waits) override;
    void survey(control::ReaderQuestion question,
                std::function<void(Outcome<control::ReadersView>)> reply) override;

private:
    struct Running {
        service::Survey survey;
        std::function<void(Outcome<control::ReadersView>)> reply;
        /// Of the instances of this host: the survey begins when they are published.
        std::uint64_t version = 0;
        Instant until{};
        MemberId evicted = kNobody;  ///< The survey begins when its eviction is known here.
        std::shared_ptr<void> query{};
        std::shared_ptr<void> relayed_query{};
    };

    /// Inputs come from within streams that `advance` writes to, so it runs in the next turn.
    void advance_soon();
    void perform(service::ReaderBook::Action action);
    /// Nothing while it is not over.
    std::optional<Outcome<control::ReadersView>> step(Running& running);
    void take(Running& running, MemberId host, const Bytes& answer);
    void ask_through_others(Running& running, service::Survey::Ask ask);

    Driver& driver_;
    service::Registry& registry_;
    Driver::Task advance_all_;
    Duration return_time_;
    service::StoredReaders stored_;
    std::map<std::string, std::string, std::less<>> absent_;  ///< By their label in DNS.
    bool is_closed_ = false;
    Relays relays_{driver_};
    service::ReaderBook book_{registry_.catalogue()};
    service::SlowProbes slow_probes_{registry_.catalogue(), registry_.selector()};
    service::CallerWatch callers_{registry_.catalogue(), registry_.selector(), slow_probes_,
                                  registry_.time()};
    service::RenderedLists rendered_{registry_.catalogue(), registry_.time(), stored_.rendered};
    std::uint64_t published_version_ = 0;  ///< Of the book.
    std::map<Number, std::function<void(const control::ListDemand&)>> demands_;
    std::list<Running> surveys_;  ///< At most kSurveysMax.
    bool has_started_ = false;
    bool is_posted_ = false;
    Instant deadline_ = kNever;
    Lifetime lifetime_;
};

}  // namespace grapevine::keeper
