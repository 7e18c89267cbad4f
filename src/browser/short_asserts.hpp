#pragma once

// In the lab, a failed assert names its file and line. The texts of all expressions and functions
// would enlarge the download. cmake/GrapevineWasm.cmake includes this file before every source.
//
// The macro also changes the declaration in <assert.h>; exports.cpp has the definition.
#define __assert_fail(expression, file, line, function) grapevine_assert_fail(file, line)
