#pragma once

#include <functional>

// libc++ 19 has no std::move_only_function. control/control.hpp names it, and the lab needs only
// the plain types of that header. So a call is declared but not defined: it would not link.
#ifndef __cpp_lib_move_only_function
namespace std {

template <typename Signature>
class move_only_function;

template <typename Return, typename... Arguments>
class move_only_function<Return(Arguments...)> {
public:
    move_only_function() = default;
    template <typename Function>
    move_only_function(Function) {}
    Return operator()(Arguments...);
};

}  // namespace std
#endif
