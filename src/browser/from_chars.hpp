#pragma once

#include <cerrno>
#include <charconv>
#include <cstdlib>
#include <string>
#include <string_view>

// libc++ 19 has no std::from_chars for floating point; version 20 has. cmake/GrapevineWasm.cmake
// includes this file before every source.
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
