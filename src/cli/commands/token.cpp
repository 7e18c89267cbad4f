#include <algorithm>

#include "cli/daemon_command.hpp"

namespace grapevine::cli {
namespace {

std::string token_line(const json::value& answer, const Paint&) {
    return text_at(answer, "token") + "\n";
}

/// The API leaves out a list that is no limit, and also those of a token that cannot write.
json::value with_limits_in_words(json::value token) {
    const bool can_write = std::ranges::any_of(
        items_at(token, "scopes"), [](const json::value& scope) { return scope != "read"; });
    for (const char* field : {"services", "keys", "topics", "record_keys"}) {
        json::value& list = token.as_object()[field];
        if (!can_write || list == json::array()) {
            list = "(none)";
        } else if (list.is_null()) {
            list = "(all)";
        }
    }
    return token;
}

std::string tokens_table(const json::value& answer, const Paint& paint) {
    json::array tokens;
    for (const json::value& token : items_at(answer, "tokens"))
        tokens.push_back(with_limits_in_words(token));
    return table_of(tokens,
                    {{"ID", "/id"},
                     {"NAME", "/name"},
                     {"SCOPES", "/scopes"},
                     {"OVERLAYS", "/overlays", {}, show_text, kFlowing},
                     {"SERVICES", "/services", {}, show_text, kFlowing},
                     {"KEYS", "/keys", {}, show_text, kFlowing},
                     {"TOPICS", "/topics", {}, show_text, kFlowing},
                     {"RECORD", "/record_keys", {}, show_text, kFlowing}},
                    paint);
}

struct Token : DaemonCommand {
    using DaemonCommand::DaemonCommand;

    Attempt<void> run() override {
        return print(json::object{{"token", GV_TRY(remote.token())}}, token_line);
    }
};

struct TokenCreate : DaemonCommand {
    using DaemonCommand::DaemonCommand;

    TextOption name{this, "name NAME", "Who or what uses the token."};
    ListOption scopes{this, "--scope SCOPE", "What it may do. May be repeated.", kRequired,
                      Choices{"read", "publish", "admin"}};
    ListOption overlays{
        this, "-o,--overlay NAME",
        "Only in this overlay. May be repeated. Default: $GRAPEVINE_OVERLAY, else all.",
        NotEmpty{}};
    ListOption services{this, "--service NAME",
                        "It may change this service; * stands for any text. May be repeated.",
                        NotEmpty{}};
    ListOption keys{this, "--key-prefix PREFIX",
                    "It may change keys that begin with this; '*': all. May be repeated.",
                    NotEmpty{}};
    ListOption topics{this, "--topic PATTERN",
                      "It may publish and query these topics; '>': all. May be repeated.",
                      NotEmpty{}};

    Attempt<void> run() override {
        json::object wanted;
        wanted["scopes"] = json::array(scopes->begin(), scopes->end());
        if (!name->empty()) wanted["name"] = *name;
        std::vector<std::string> names = *overlays;
        if (std::string own = console.variable("GRAPEVINE_OVERLAY"); names.empty() && !own.empty())
            names.push_back(std::move(own));
        if (!names.empty()) wanted["overlays"] = json::array(names.begin(), names.end());
        if (!services->empty())
            wanted["services"] = json::array(services->begin(), services->end());
        if (!keys->empty()) wanted["keys"] = json::array(keys->begin(), keys->end());
        if (!topics->empty()) wanted["topics"] = json::array(topics->begin(), topics->end());
        const json::value created = GV_TRY(remote.send("POST", "/v1/tokens", wanted));
        if (!*is_json) {
            console.err << fmt::format("the token is shown only once; its id is {}\n",
                                       safe_text(text_at(created, "id")));
        }
        for (const std::string& overlay : names) {
            if (overlay == "*") continue;
            const auto shown = remote.get("/v1/overlays/" + percent_encoded(overlay));
            if (shown || shown.error().code != ExitCode::not_found) continue;
            console.err << fmt::format("warning: this daemon is not in an overlay '{}' yet\n",
                                       safe_text(overlay));
        }
        return print(created, token_line);
    }
};

struct TokenList : DaemonCommand {
    using DaemonCommand::DaemonCommand;

    Attempt<void> run() override { return print(GV_TRY(remote.get("/v1/tokens")), tokens_table); }
};

struct TokenRevoke : DaemonCommand {
    using DaemonCommand::DaemonCommand;

    TextOption id{this, "id ID", "As 'grapevine token list' shows it.", kRequired, NotEmpty{}};

    Attempt<void> run() override { return remote.remove("/v1/tokens/" + percent_encoded(*id)); }
};

}  // namespace

void add_token(Commands& commands) {
    Commands family = commands.add<Token>(
        "token", "Print the access token that commands here use, or manage tokens.", R"#(Examples:
  curl -H "Authorization: Bearer $(grapevine token)" http://127.0.0.1:9470/v1/info)#");
    family.add<TokenCreate>("create", "Create a token for this daemon, and print it.", R"(Examples:
  grapevine token create monitor --scope read > monitor.token
  grapevine token create web --scope publish --service web --key-prefix web/ --topic 'web.>'
  grapevine token create deployer --scope read --scope publish --overlay prod --service 'web*'
  grapevine token create jobs --scope publish --key-prefix jobs/ --service '*' --topic '>'

A token with one of --service, --key-prefix and --topic may write only what they name. They do not
limit reading.)");
    family.add<TokenList>("list", "List the tokens of this daemon, without their secrets.",
                          R"(Examples:
  grapevine token list)");
    family.add<TokenRevoke>("revoke", "Delete a token, and end its streams.", R"(Examples:
  grapevine token revoke "$ID")");
}

}  // namespace grapevine::cli
