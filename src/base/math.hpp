#pragma once

// Functions of <cmath> that give the same bits on every machine. Those of the C library differ in
// the last digit between versions and processors, so a seed would not give the same run. These use
// only operations that IEEE 754 defines exactly, and need -ffp-contract=off.
//
// The relative error is below 1e-15; for `pow` and `erfc` below 1e-12.
namespace grapevine::math {

double log(double x);
double log1p(double x);
/// Exact for 1, 10, 100, ...
double log10(double x);
double exp(double x);
double expm1(double x);
/// A negative `base` needs a whole `exponent` from 0 to 64.
double pow(double base, double exponent);
double erfc(double x);

}  // namespace grapevine::math
