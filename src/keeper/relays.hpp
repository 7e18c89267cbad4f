#pragma once

#include <cstdint>
#include <list>
#include <optional>

#include "base/lifetime.hpp"
#include "keeper/driver.hpp"
#include "service/inquiry.hpp"

namespace grapevine::keeper {

/// Passes inquiries on to hosts that the asker does not reach, and returns their answers.
class Relays {
public:
    explicit Relays(Driver& driver) : driver_(driver) {}

    /// Answers when all hosts of `inquiry.onward` have, or after `patience`.
    void pass_on(MemberId from, std::uint64_t number, service::Inquiry inquiry, Duration patience);

private:
    struct Open {
        MemberId from;
        std::uint64_t number = 0;
        service::RelayedAnswers answers{};
        bool is_over = false;
        Driver::Handle query{};
    };

    void answer(const Open& open);
    void finish(Open& open);

    Driver& driver_;
    std::list<Open> open_;  ///< At most kRelaysMax.
    Lifetime lifetime_;
};

}  // namespace grapevine::keeper
