#pragma once

#include <functional>
#include <memory>
#include <type_traits>
#include <utility>

namespace grapevine {

/// Lets an object pass callbacks that capture `this` to code that may call them after the object
/// has ended: `post(lifetime_.guard([this] { ... }))`.
///
/// A guarded callback can be made, copied and destroyed on any thread. It must be called on the
/// thread that destroys the owner. Declare the lifetime as the last member, so that it ends before
/// the others.
class Lifetime {
public:
    template <typename Callback>
    class Guarded {
    public:
        Guarded(std::shared_ptr<const bool> is_alive, Callback callback)
            : is_alive_(std::move(is_alive)), callback_(std::move(callback)) {}

        template <typename... Arguments>
            requires std::is_invocable_v<Callback&, Arguments...>
        void operator()(Arguments&&... arguments) const {
            if (*is_alive_) std::invoke(callback_, std::forward<Arguments>(arguments)...);
        }

    private:
        std::shared_ptr<const bool> is_alive_;
        mutable Callback callback_;  ///< As in std::function, a mutable lambda can be called.
    };

    Lifetime() = default;
    ~Lifetime() { end(); }
    Lifetime(const Lifetime&) = delete;
    Lifetime& operator=(const Lifetime&) = delete;

    /// The result calls `callback` until this lifetime ends, and does nothing afterwards.
    template <typename Callback>
    [[nodiscard]] Guarded<Callback> guard(Callback callback) const {
        return {is_alive_, std::move(callback)};
    }

    /// For a destructor whose own work could run guarded callbacks.
    void end() { *is_alive_ = false; }

private:
    std::shared_ptr<bool> is_alive_ = std::make_shared<bool>(true);
};

}  // namespace grapevine
