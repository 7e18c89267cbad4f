#pragma once

#include <boost/json/object.hpp>
#include <string>
#include <string_view>

#include "cli/command.hpp"
#include "cli/remote.hpp"
#include "daemon/operator_key.hpp"

// Decisions of operators. They are signed here: the secret key is never sent.
namespace grapevine::cli {

struct OperatorFile : TextOption {
    explicit OperatorFile(Command* command)
        : Option(command, "--operator-key FILE",
                 "File with the key of an operator, if the overlay has operators.") {}
};

/// The key in a file, which is for its owner alone.
Attempt<daemon::OperatorKey> read_operator_file(const std::string& file);
/// Makes a key and its file.
Attempt<daemon::OperatorKey> make_operator_file(const std::string& file);

/// Sends `wanted` in the name of the operator, and signs what the daemon then asks for, if it is
/// this decision. `name`: as in daemon::Decision. Fails if there is no `operator_file`.
Attempt<json::value> decide(Remote& remote, std::string_view method, std::string_view path,
                            json::object wanted, const std::string& operator_file,
                            daemon::Decision::Kind kind, const std::string& name = {});

/// The default file for the operator's key of a new overlay, in the user's home folder. Empty if
/// there is no such folder.
std::string usual_operator_file(const std::string& overlay, const Console& console);
/// The same, but empty if there is no such file.
std::string existing_operator_file(const std::string& overlay, const Console& console);

/// For a host that goes for good: prints a warning if the usual file has the key of an operator of
/// `overlay`, which is an answer of the API.
void warn_of_operator_key(const json::value& overlay, const Console& console);

}  // namespace grapevine::cli
