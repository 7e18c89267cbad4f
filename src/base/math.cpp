#include "base/math.hpp"

#include <cmath>
#include <limits>
#include <numbers>

namespace grapevine::math {

namespace {

constexpr double kInfinity = std::numeric_limits<double>::infinity();
/// ln 2 in two parts. The first has 32 bits, so its product with an exponent is exact.
constexpr double kLn2High = 0x1.62e42feep-1;
constexpr double kLn2Low = 0x1.a39ef35793c76p-33;

/// The Taylor series, for |x| <= 0.5: 0.5^16 / 17! is below 2^-53.
double expm1_near_zero(double x) {
    double sum = 0;
    for (int term = 16; term > 0; --term) sum = x / term * (1 + sum);
    return sum;
}

}  // namespace

double log(double x) {
    if (x == 0) return -kInfinity;
    if (x < 0) return std::numeric_limits<double>::quiet_NaN();
    if (!std::isfinite(x)) return x;
    int exponent = 0;
    double mantissa = std::frexp(x, &exponent);
    if (mantissa < std::numbers::sqrt2 / 2) {
        mantissa *= 2;
        --exponent;
    }
    // ln m = 2 (s + s^3/3 + s^5/5 + ...). |s| < 0.172, so s^22 is below 2^-53.
    const double s = (mantissa - 1) / (mantissa + 1);
    double rest = 0;
    for (int term = 21; term > 1; term -= 2) rest = s * s * (1.0 / term + rest);
    return exponent * kLn2High + (2 * s + (2 * s * rest + exponent * kLn2Low));
}

double log1p(double x) {
    const double sum = 1 + x;
    if (sum == 1 || x == kInfinity) return x;
    // The factor undoes the rounding of the sum.
    return log(sum) * (x / (sum - 1));
}

double log10(double x) {
    const double result = log(x) / std::numbers::ln10;
    const double whole = std::round(result);
    return pow(10, whole) == x ? whole : result;
}

double exp(double x) {
    if (std::isnan(x)) return x;
    if (std::abs(x) > 750) return x > 0 ? kInfinity : 0;  // Beyond the range of a double.
    const double twos = std::round(x / std::numbers::ln2);
    const double rest = x - twos * kLn2High - twos * kLn2Low;
    return std::ldexp(1 + expm1_near_zero(rest), static_cast<int>(twos));
}

double expm1(double x) {
    return std::abs(x) <= 0.5 ? expm1_near_zero(x) : exp(x) - 1;
}

double pow(double base, double exponent) {
    if (base == 1) return 1;
    const bool is_small_and_whole =
        exponent >= 0 && exponent <= 64 && exponent == std::round(exponent);
    if (!is_small_and_whole) return exp(exponent * log(base));
    double product = 1;
    for (int factor = 0; factor < exponent; ++factor) product *= base;
    return product;
}

double erfc(double x) {
    if (x < 0) return 2 - erfc(-x);
    const double scale = exp(-x * x) * std::numbers::inv_sqrtpi;
    // Both ways reach the precision of a double at 1.5 with these numbers of terms.
    if (x < 1.5) {
        // erf x = 2 x scale (1 + 2x^2/3 + (2x^2)^2/(3 * 5) + ...)
        double sum = 1;
        for (int term = 61; term > 1; term -= 2) sum = 1 + sum * 2 * x * x / term;
        return 1 - 2 * x * scale * sum;
    }
    // Laplace's continued fraction.
    double fraction = x;
    for (int term = 100; term > 0; --term) fraction = x + 0.5 * term / fraction;
    return scale / fraction;
}

}  // namespace grapevine::math
