#pragma once

#include "base/time.hpp"

namespace grapevine::protocol {

/// Access to a machine for one input: `node.gather(now)->cancel(number)`. At the end of the
/// statement, its owner passes on the actions of the machine. Do not store it.
template <typename Machine, typename Owner>
class [[nodiscard]] Input {
public:
    using Finish = void (Owner::*)(Instant);

    Input(Machine& machine, Owner& owner, Instant now, Finish finish = &Owner::finish)
        : machine_(machine), owner_(owner), now_(now), finish_(finish) {}
    ~Input() { (owner_.*finish_)(now_); }
    Input(const Input&) = delete;
    Input& operator=(const Input&) = delete;

    Machine* operator->() const { return &machine_; }

private:
    Machine& machine_;
    Owner& owner_;
    Instant now_;
    Finish finish_;
};

}  // namespace grapevine::protocol
