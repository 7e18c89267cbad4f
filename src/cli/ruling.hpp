#pragma once

#include <string>

#include "cli/deciding.hpp"
#include "control/admission.hpp"

// Rulings of admission. They are signed here: the operator's secret key is never sent.
namespace grapevine::cli {

/// From `file`; if that is empty, from the usual file of the overlay.
Attempt<daemon::OperatorKey> find_operator_key(Remote& remote, const std::string& file,
                                               const Console& console);

enum class Ruling : std::uint8_t { submit, only_show };

struct Ruled {
    json::array sentences;  ///< One for each ruling.
    json::array evicted;    ///< This and the next: as in the draft.
    json::value withdrawal;
};

/// Lets the daemon draft the order, and signs and submits the rulings. Prints the warnings of the
/// draft.
Attempt<Ruled> rule(Remote& remote, const daemon::OperatorKey& key,
                    const control::AdmissionOrder& order, const Console& console,
                    Ruling what = Ruling::submit);

}  // namespace grapevine::cli
