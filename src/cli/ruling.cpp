#include "cli/ruling.hpp"

#include "admission/orders.hpp"
#include "control/limits.hpp"

namespace grapevine::cli {

Attempt<daemon::OperatorKey> find_operator_key(Remote& remote, const std::string& file,
                                               const Console& console) {
    if (!file.empty()) return read_operator_file(file);
    const std::string usual = existing_operator_file(GV_TRY(remote.overlay()), console);
    if (!usual.empty()) return read_operator_file(usual);
    return fail(ExitCode::usage, "with admission, this needs the key of an operator",
                "give it with --operator-key FILE");
}

Attempt<Ruled> rule(Remote& remote, const daemon::OperatorKey& key,
                    const control::AdmissionOrder& order, const Console& console, Ruling what) {
    const auto list = [](const Texts& texts) { return json::array(texts.begin(), texts.end()); };
    json::object wanted{
        {"action",
         std::string(control::AdmissionOrder::kActionNames.at(std::to_underlying(order.action)))},
        {"targets", list(order.targets)},
        {"role", order.role.name},
        {"services", list(order.role.services)},
        {"keys", list(order.role.keys)},
        {"force", order.is_forced},
        {"dry_run", what == Ruling::only_show},
        {"operator", key.public_key}};
    if (!order.name.empty()) wanted["name"] = order.name;
    const json::value draft = GV_TRY(remote.send("POST", "/admission/draft", wanted));
    const std::string overlay = GV_TRY(remote.overlay());
    const auto signer = GV_TRY(attempt(daemon::signer_of(key.secret)));
    json::array sentences;
    std::vector<json::array> requests;
    for (const json::value& text : items_at(draft, "rulings")) {
        const admission::Ruling ruling = GV_TRY(attempt(admission::parse_ruling(text_of(text))));
        if (!follows_from(order, ruling)) {
            return fail(ExitCode::failed, "the daemon asks for a signature of another decision",
                        "it may be compromised: use the daemon of another member");
        }
        if (sentences.size() % kRulingsPerRequestMax == 0) requests.emplace_back();
        requests.back().emplace_back(to_text(signed_by(signer, overlay, ruling)));
        sentences.emplace_back(sentence_of(ruling));
    }
    if (what == Ruling::only_show) requests.clear();
    for (const json::array& rulings : requests) {
        auto sent = remote.send("POST", "/admission/rulings", json::object{{"rulings", rulings}});
        if (!sent && &rulings != &requests.front())
            sent.error().cure += "; a part is done, so run the command again";
        GV_TRY_VOID(sent);
    }
    for (const json::value& warning : items_at(draft, "warnings"))
        console.err << fmt::format("warning: {}\n", safe_text(text_of(warning)));
    return Ruled{std::move(sentences), items_at(draft, "evicted"), value_at(draft, "withdrawal")};
}

}  // namespace grapevine::cli
