#pragma once

#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <functional>
#include <string>
#include <string_view>

// What libc++ 19 lacks. cmake/GrapevineWasm.cmake includes this file before every source.

// std::from_chars for floating point, which came with version 20.
#if defined(_LIBCPP_VERSION) && _LIBCPP_VERSION < 200000
namespace std {

inline from_chars_result from_chars(const char* first, const char* last, double& value) {
    // Unlike from_chars, strtod accepts leading blanks, a plus sign and hexadecimal numbers.
    const string_view given(first, last);
    const string text(given.substr(0, given.find_first_of("xX \t\n\v\f\r")));
    char* end = nullptr;
    errno = 0;
    const double number = strtod(text.c_str(), &end);
    if (end == text.c_str() || text.starts_with('+')) return {first, errc::invalid_argument};
    const char* const rest = first + (end - text.c_str());
    if (errno == ERANGE) return {rest, errc::result_out_of_range};
    value = number;
    return {rest, errc{}};
}

}  // namespace std
#endif

// control/control.hpp names std::move_only_function, and the lab needs only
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
