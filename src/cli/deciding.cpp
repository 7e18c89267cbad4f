#include "cli/deciding.hpp"

#include <algorithm>
#include <boost/json/array.hpp>
#include <filesystem>

#include "control/operator.hpp"
#include "runtime/files/files.hpp"
#include "runtime/files/user_files.hpp"

namespace grapevine::cli {

namespace fs = std::filesystem;

Attempt<daemon::OperatorKey> read_operator_file(const std::string& file) {
    constexpr std::size_t kBytesMax = 1024;
    auto key = daemon::read_operator_key(GV_TRY(attempt(runtime::read_text_file(file, kBytesMax))));
    if (!key) key.error().message.insert(0, file + ": ");
    return attempt(std::move(key));
}

Attempt<daemon::OperatorKey> make_operator_file(const std::string& file) {
    const fs::path folder = fs::path(file).parent_path();
    if (!folder.empty()) GV_TRY_VOID(attempt(runtime::make_private_directory(folder)));
    const daemon::OperatorKey key = daemon::make_operator_key();
    const std::string text = key.secret + "\n";
    GV_TRY_VOID(attempt(runtime::write_file_atomic(file, as_bytes(text))));
    return key;
}

Attempt<json::value> decide(Remote& remote, std::string_view method, std::string_view path,
                            json::object wanted, const std::string& operator_file,
                            daemon::Decision::Kind kind, const std::string& name) {
    if (operator_file.empty()) {
        return fail(ExitCode::usage, "this needs the key of an operator",
                    "give it with --operator-key FILE");
    }
    const daemon::OperatorKey key = GV_TRY(read_operator_file(operator_file));
    const daemon::Decision decision{GV_TRY(remote.overlay()), kind, name};
    wanted["operator"] = key.public_key;
    json::array signatures;
    for (;;) {
        auto answer = remote.send(method, path, wanted);
        const bool is_asked = !answer && !answer.error().to_sign.empty();
        if (!is_asked || signatures.size() == control::kOperatorSignaturesMax) return answer;
        signatures.emplace_back(
            GV_TRY(attempt(daemon::sign_decision(key, decision, answer.error().to_sign))));
        wanted["signatures"] = signatures;
        wanted["draft"] = answer.error().draft;
    }
}

std::string usual_operator_file(const std::string& overlay, const Console& console) {
    const fs::path home = console.variable("HOME");
    std::error_code ignored;
    if (home.empty() || !fs::is_directory(home, ignored)) return {};
    return home / ".config/grapevine/operators" / (percent_encoded(overlay) + ".key");
}

std::string existing_operator_file(const std::string& overlay, const Console& console) {
    const std::string usual = usual_operator_file(overlay, console);
    std::error_code ignored;
    return fs::exists(usual, ignored) ? usual : "";
}

void warn_of_operator_key(const json::value& overlay, const Console& console) {
    const std::string name = text_at(overlay, "name");
    const std::string file = existing_operator_file(name, console);
    if (file.empty()) return;
    // A mistaken `init` leaves a key that decides nothing. A file that we cannot read may matter.
    const auto key = read_operator_file(file);
    if (key &&
        std::ranges::count(items_at(overlay, "operators"), json::value(key->public_key)) == 0)
        return;
    console.err << fmt::format(
        "warning: {} may be the only copy of the operator's key of {}, which you need to invite "
        "and evict hosts; copy it to another computer before this disk is wiped\n",
        safe_text(file), safe_text(name));
}

}  // namespace grapevine::cli
