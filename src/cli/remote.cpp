#include "cli/remote.hpp"

#include <algorithm>
#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <boost/url/pct_string_view.hpp>
#include <filesystem>
#include <fmt/core.h>
#include <ostream>
#include <sys/stat.h>
#include <thread>
#include <unistd.h>

#include "base/text.hpp"
#include "cli/json.hpp"
#include "control/service_readers.hpp"
#include "daemon/settings/overlay_spec.hpp"
#include "runtime/clock.hpp"
#include "runtime/files/tls_files.hpp"
#include "runtime/files/user_files.hpp"
#include "runtime/net/server_owner.hpp"

namespace grapevine::cli {

namespace {

constexpr std::string_view kSocketScheme = "unix:";
constexpr const char* kEnabledUnit =
    "/etc/systemd/system/multi-user.target.wants/grapevine.service";
/// A token is 46 characters; a file with more is something else.
constexpr std::size_t kTokenFileBytesMax = 4096;
/// Between two looks at a daemon that is starting, which takes some tenths of a second.
constexpr std::chrono::milliseconds kStartingPause(20);
/// A stream sends something every 15 s; after two of these it is dead, whatever TCP believes.
constexpr Duration kSilenceMax = std::chrono::seconds(35);
constexpr std::chrono::seconds kRetryPause(1);

std::string first_set(const std::string& flag, const std::string& variable,
                      std::string_view fallback = {}) {
    if (!flag.empty()) return flag;
    return variable.empty() ? std::string(fallback) : variable;
}

std::string without_padding(const std::string& pasted) {
    return std::string(trim(pasted, " \t\r\n\"'"));
}

/// The API takes only UTF-8. Its refusal would be about a request that the user has not written.
Attempt<void> check_utf8(std::string_view sent) {
    const std::size_t valid = utf8_prefix_bytes(sent);
    if (valid == sent.size()) return {};
    constexpr std::string_view kDelimiters = "\"/?&= ";
    const std::string_view rest = sent.substr(sent.find_last_of(kDelimiters, valid) + 1);
    return fail(ExitCode::failed,
                fmt::format("an argument is not UTF-8: '{}'",
                            daemon::printable(rest.substr(0, rest.find_first_of(kDelimiters)))),
                "set the terminal to UTF-8, or save the script as UTF-8");
}

ExitCode code_of(unsigned status) {
    if (status == 404) return ExitCode::not_found;
    if (status == 408 || status == 504) return ExitCode::timed_out;
    return ExitCode::failed;
}

/// Why the daemon ended a stream of events; nothing if the daemon or its overlay may return.
std::optional<Failure> reason_of_end(const ServerEvent& ended) {
    const std::string reason = text_at(json_or_null(ended.data), "reason");
    if (reason == "shutting_down" || reason == "unavailable") return std::nullopt;
    if (reason == "overlay_removed") {
        return Failure{ExitCode::not_found, "the overlay was removed", {}};
    }
    if (reason == "aggregate_removed") {
        return Failure{ExitCode::not_found, "the aggregate was removed", {}};
    }
    return Failure{ExitCode::failed, fmt::format("the daemon ended the stream: {}", reason), {}};
}

}  // namespace

void add_query(std::string& path, std::string_view key, std::string_view value) {
    const char separator = path.find('?') == std::string::npos ? '?' : '&';
    path += fmt::format("{}{}={}", separator, key, percent_encoded(value));
}

Failure failure_of(unsigned status, std::string_view body, std::string_view token_hint) {
    Failure failure;
    failure.code = code_of(status);
    const json::value document = json_or_null(body);
    failure.message = text_at(document, "detail");
    failure.cure = text_at(document, "cure");
    if (failure.message.empty()) failure.message = text_at(document, "title");
    failure.to_sign = text_at(document, "to_sign");
    failure.draft = text_at(document, "draft");
    failure.problem = text_at(document, "type");
    // A moment later the connection would have been refused, so commands treat both alike.
    if (value_at(document, "is_stopping") == true) failure.code = ExitCode::unreachable;
    if (!document.is_object() && (status == 502 || status == 503)) {
        return {ExitCode::unreachable,
                fmt::format("a proxy answered {} instead of the daemon", status),
                "check that the daemon runs, and that the proxy has its address"};
    }
    if (failure.message.empty()) {
        failure.message =
            fmt::format("the daemon answered {} {}", status, runtime::reason_phrase(status));
    }
    if (failure.is_unknown_route())
        failure.cure = "the daemon may be older than this command: upgrade and restart it";
    // Only the client knows which file holds the token; the daemon does not.
    if (status == 401 && !token_hint.empty()) failure.cure = token_hint;
    return failure;
}

// -- Finding the daemon and its token ------------------------------------------------------------

Attempt<void> Remote::use_url(const std::string& named) {
    url_ = named;
    options_.socket.clear();
    if (named.starts_with(kSocketScheme)) {
        std::string path = named.substr(kSocketScheme.size());
        if (path.starts_with("//")) path.erase(0, 2);
        if (path.empty()) {
            return fail(ExitCode::usage, fmt::format("\"{}\" names no socket", named),
                        "write it like unix:/run/grapevine/api.sock");
        }
        options_.socket = GV_TRY(console_.path(path));
        url_ = "http://localhost";
    }
    while (url_.ends_with('/')) url_.pop_back();
    if (url_.ends_with("/v1")) url_.resize(url_.size() - 3);  // Every path begins with it.
    GV_TRY_VOID(attempt(runtime::HttpUrl::parse(url_), ExitCode::usage));
    return {};
}

void Remote::change_to_socket() {
    options_.socket = local_.socket;
    if (!local_.socket.empty()) url_ = "http://localhost";
}

Attempt<void> Remote::find_daemon() {
    const std::string url =
        without_padding(first_set(connection_.url, console_.variable("GRAPEVINE_URL")));
    const std::string token_file = GV_TRY(console_.path(
        first_set(connection_.token_file, console_.variable("GRAPEVINE_TOKEN_FILE"))));
    if (!url.empty()) GV_TRY_VOID(use_url(url));
    local_ = find_local_daemon(
        console_, url.starts_with(kSocketScheme) ? options_.socket.string() : token_file);
    if (url.empty()) GV_TRY_VOID(use_url(local_.url));
    // The user may have been working with a demo that has ended.
    if (url.empty())
        options_.cure_when_absent =
            runtime::HttpClientOptions().cure_when_absent + ", or try: grapevine demo";
    if (!url.empty() && connection_.url.empty())
        options_.cure_when_absent =
            runtime::HttpClientOptions().cure_when_absent + ", or unset GRAPEVINE_URL";
    // A daemon that was started by hand would take the port of the installed one.
    if (url.empty() && ::access(kEnabledUnit, F_OK) == 0)
        options_.cure_when_absent =
            "is the daemon running? start it with: systemctl start grapevine";
    GV_TRY_VOID(find_token(token_file));
    if (url.empty() && local_.absence) return std::unexpected(*local_.absence);
    // The socket needs neither a token nor a certificate.
    const bool needs_socket =
        token_.empty() || (url_.starts_with("https") && options_.ca_file.empty());
    if (url.empty() && needs_socket) change_to_socket();
    if (!url.empty() || !token_.empty()) local_.access_cure.clear();
    return {};
}

Attempt<void> Remote::open() {
    if (is_open_) return {};
    if (overlay_.empty())
        overlay_ = first_set(connection_.overlay, console_.variable("GRAPEVINE_OVERLAY"));
    options_.timeout = duration_of(connection_.timeout_seconds);
    options_.ca_file =
        GV_TRY(console_.path(first_set(connection_.ca_file, console_.variable("GRAPEVINE_CA"))));
    options_.is_insecure = connection_.is_insecure;

    const runtime::SteadyClock clock;
    const Instant end = clock.now() + duration_of(url_.empty() ? connection_.retry_seconds : 0);
    // Each time again: a daemon writes its address and its first token while it starts.
    while (clock.now() < end) {
        const auto found = find_daemon();
        if (found ? is_ready() : found.error().code == ExitCode::usage) break;
        std::this_thread::sleep_for(kStartingPause);
    }
    GV_TRY_VOID(find_daemon());
    if (url_.starts_with("https") && !options_.ca_file.empty() && !options_.is_insecure)
        GV_TRY_VOID(attempt(runtime::check_pem_file(options_.ca_file), ExitCode::unreachable));
    is_open_ = true;
    return {};
}

bool Remote::is_ready() const {
    const auto response =
        runtime::HttpClient(options_).request("GET", fmt::format("{}/v1/ready", url_));
    return response && response->status == 200;
}

Attempt<void> Remote::find_token(const std::string& named) {
    token_hint_.clear();
    // A token file that was named wins over a variable that was inherited.
    token_ = connection_.token;
    if (token_.empty() && connection_.token_file.empty()) {
        token_ = console_.variable("GRAPEVINE_TOKEN");
    }
    token_ = without_padding(token_);
    if (!token_.empty()) return {};
    std::string file = named;
    if (file.empty()) {
        file = local_.token_file;
        is_token_sent_ = options_.socket.empty();
    }
    const auto content = runtime::read_text_file(file, kTokenFileBytesMax);
    if (content) {
        token_ = without_padding(*content);
        if (token_.empty()) token_hint_ = fmt::format("{} is empty: write the token into it", file);
        guard_token_of(file);
        return {};
    }
    if (!named.empty()) {
        Failure failure = to_failure(content.error());
        if (content.error().code == Refusal::Code::forbidden) failure.cure = "run it with sudo";
        return std::unexpected(std::move(failure));
    }
    // The daemon may need no token. If it does, the user must learn where we looked.
    token_hint_ = fmt::format(
        "give its token with --token-file FILE: the file 'token' in the daemon's state folder "
        "(tried {})",
        content.error().message);
    if (!local_.access_cure.empty()) token_hint_ = local_.access_cure;
    return {};
}

/// A daemon runs as the owner of its state folder. Root (a proxy, a container) and the calling user
/// (a tunnel) may listen for it. A copy of the token outside that folder is not checked, because it
/// does not show which user the daemon runs as.
void Remote::guard_token_of(const std::string& file) {
    const std::filesystem::path store = std::filesystem::path(file).parent_path() / "state.db";
    struct stat status{};
    if (::stat(store.c_str(), &status) != 0) return;
    options_.check_server = [file, owner = status.st_uid](const Endpoint& server,
                                                          const Endpoint& client) -> Outcome<void> {
        const auto user = runtime::server_owner(server, client);
        if (!user || *user == owner || *user == 0 || *user == ::geteuid()) return {};
        return refuse(
            Refusal::Code::unavailable,
            fmt::format("the program that listens on {} belongs to user {}, and the daemon of {} "
                        "to user {}: it does not get the token",
                        to_string(server), *user, file, owner),
            "start the daemon, or give the address where it listens with --url; if that program is "
            "right, give the token itself in GRAPEVINE_TOKEN");
    };
}

Attempt<bool> Remote::use_socket() {
    GV_TRY_VOID(open());
    if (url_ == local_.url) change_to_socket();
    return !options_.socket.empty();
}

Attempt<std::string> Remote::token() {
    // The token of a daemon that has stopped is still valid.
    if (const auto opened = open(); !opened && (!local_.absence || token_.empty())) {
        return std::unexpected(opened.error());
    }
    if (token_.empty()) return fail(ExitCode::not_found, "no token was found", token_hint_);
    return token_;
}

std::string Remote::origin() const {
    return options_.socket.empty() ? url_ : local_.url;
}

Attempt<std::string> Remote::overlay() {
    GV_TRY_VOID(open());
    if (!overlay_.empty()) return overlay_;
    auto listed = get("/v1/overlays");
    if (!listed) {
        // A token may allow the request, and not the list of overlays.
        Failure failure = std::move(listed.error());
        if (failure.problem.ends_with(":forbidden")) {
            failure.message = "no overlay is named, and looking it up needs the scope read";
            failure.cure = "name it with --overlay NAME or in GRAPEVINE_OVERLAY";
        }
        return std::unexpected(std::move(failure));
    }
    const json::array& overlays = items_at(*listed, "overlays");
    if (overlays.empty()) {
        return fail(ExitCode::not_found, "this daemon is in no overlay",
                    "create one: grapevine overlay create NAME; or enter one: grapevine join "
                    "TOKEN");
    }
    if (overlays.size() > 1) {
        return fail(ExitCode::usage,
                    fmt::format("this daemon is in several overlays: {}", names_of(overlays)),
                    "say which with --overlay NAME");
    }
    overlay_ = text_at(overlays.front(), "name");
    return overlay_;
}

// -- Requests ------------------------------------------------------------------------------------

Attempt<std::string> Remote::url_of(std::string_view path) {
    if (const auto encoded = boost::urls::make_pct_string_view(path))
        GV_TRY_VOID(check_utf8(encoded->decode()));
    GV_TRY_VOID(open());
    if (path.starts_with("/v1/")) return fmt::format("{}{}", url_, path);
    const std::string name = GV_TRY(overlay());
    return fmt::format("{}/v1/overlays/{}{}", url_, percent_encoded(name), path);
}

runtime::HttpHeaders Remote::headers(std::string_view accept, std::string_view content_type) const {
    runtime::HttpHeaders headers;
    headers.push_back({"accept", std::string(accept)});
    headers.push_back({"user-agent", fmt::format("grapevine/{}", GRAPEVINE_VERSION)});
    if (!connection_.renderer.empty()) {
        headers.push_back({std::string(control::kRendererHeader), connection_.renderer});
        headers.push_back({std::string(control::kRendererIdHeader), connection_.renderer_id});
    }
    if (!token_.empty() && is_token_sent_) headers.push_back({"authorization", "Bearer " + token_});
    if (!content_type.empty()) headers.push_back({"content-type", std::string(content_type)});
    return headers;
}

/// The answer to a request, if it is one of success.
Attempt<runtime::HttpResponse> Remote::checked(const Exchange& exchange) {
    const runtime::SteadyClock clock;
    const Instant begun = clock.now();
    auto response = exchange();
    if (!response) {
        using Code = Refusal::Code;
        const Code code = response.error().code;
        Failure failure = to_failure(response.error());
        if (code == Code::forbidden || code == Code::over_limit) {
            failure.code = ExitCode::failed;
        } else {
            const bool is_late = clock.now() - begun >= options_.timeout;
            failure.code = is_late ? ExitCode::timed_out : ExitCode::unreachable;
            is_open_ = false;  // The next daemon may have another address or token.
            // Its address may be in the files that we cannot read.
            if (options_.socket.empty() && !local_.access_cure.empty())
                failure.cure = local_.access_cure;
        }
        return std::unexpected(std::move(failure));
    }
    // A daemon that has lost its state has written a new token.
    if (response->status == 401) is_open_ = false;
    if (response->status / 100 != 2) {
        return std::unexpected(failure_of(response->status, response->body, token_hint_));
    }
    return *std::move(response);
}

Attempt<json::value> Remote::send_bytes(std::string_view method, std::string_view path,
                                        std::string_view body, std::string_view content_type) {
    const std::string url = GV_TRY(url_of(path));
    runtime::HttpClient client(options_);
    auto answer = checked([&] {
        return client.request(method, url, headers("application/json", content_type), body);
    });
    if (!answer) answer.error().is_in_doubt = client.was_sent() && answer.error().problem.empty();
    const auto response = GV_TRY(std::move(answer));
    if (response.body.empty()) return json::value(nullptr);
    boost::system::error_code error;
    json::value value = json::parse(response.body, error);
    if (error) {
        return fail(ExitCode::failed,
                    fmt::format("the answer from {} is not JSON",
                                options_.socket.empty() ? url_ : options_.socket.string()),
                    "is this the API of a Grapevine daemon? check --url");
    }
    return value;
}

Attempt<json::value> Remote::get(std::string_view path) {
    return send_bytes("GET", path);
}

Attempt<json::value> Remote::send(std::string_view method, std::string_view path,
                                  const json::value& body) {
    const std::string text = json::serialize(body);
    GV_TRY_VOID(check_utf8(text));
    return send_bytes(method, path, text, "application/json");
}

Attempt<void> Remote::remove(std::string_view path) {
    GV_TRY_VOID(send_bytes("DELETE", path));
    return {};
}

// -- Streams -------------------------------------------------------------------------------------

Attempt<bool> Remote::stream(std::string_view path, Duration silence_max, const OnLine& on_line,
                             const std::optional<json::value>& question) {
    const std::string url = GV_TRY(url_of(path));
    const std::string body = question ? json::serialize(*question) : "";
    GV_TRY_VOID(check_utf8(body));
    runtime::HttpClientOptions options = options_;
    options.stream_timeout = silence_max;
    if (question) options.timeout = silence_max;
    bool is_enough = false;
    const auto take = [&](std::string_view line) {
        is_enough = !on_line(line);
        return !is_enough;
    };
    const auto response = checked([&] {
        runtime::HttpClient client(options);
        const std::string_view accepted = "text/event-stream";
        if (question && question->is_null())
            return client.post_stream(url, headers(accepted, ""), "", take);
        return question ? client.post_stream(url, headers(accepted, "application/json"), body, take)
                        : client.stream(url, headers(accepted, ""), take);
    });
    if (is_enough) return true;
    if (!response) return std::unexpected(response.error());
    return false;
}

bool Remote::take_followed(const Following& following, ServerEvent event, Followed& followed) {
    followed.cursor = event.id;
    if (following.put_parts) event.kind = string_at(json_or_null(event.data), "type");
    if (event.kind.empty()) return true;
    if (event.kind == "ended") {
        followed.failure = reason_of_end(event);
        return !followed.failure;
    }
    if (event.kind == "session" && following.put_parts) {
        followed.session = string_at(json_or_null(event.data), "id");
    } else {
        followed.is_enough = !following.take(event);
        console_.out.flush();
        if (followed.is_enough || !console_.out) return false;
        if (event.kind != "paused" || !following.put_parts) return true;
    }
    const auto put = following.put_parts(followed.session);
    // Other failures mean that the session or the daemon has ended meanwhile.
    if (!put && put.error().code == ExitCode::failed) followed.failure = put.error();
    return put.has_value();
}

Attempt<bool> Remote::follow(const Following& following, const std::stop_token& stop) {
    const runtime::SteadyClock clock;
    const Instant begun = clock.now();
    const auto time_left = [&] { return following.time_max - (clock.now() - begun); };
    Followed followed;
    std::optional<Failure>& failure = followed.failure;
    std::optional<json::value> question;
    if (following.put_parts) question.emplace();
    bool has_begun = false;
    bool is_reported = false;
    for (;;) {
        EventLines lines;
        bool is_new = true;
        const auto take = [&](std::string_view line) {
            if (std::exchange(is_new, false)) {
                has_begun = true;
                is_reported = false;
                if (const auto opened = following.on_open(); !opened) failure = opened.error();
            }
            if (failure || time_left() <= Duration::zero()) return false;
            auto event = lines.take(line);
            return !event || take_followed(following, *std::move(event), followed);
        };
        const Duration silence_max =
            std::clamp<Duration>(time_left(), std::chrono::milliseconds(1), kSilenceMax);
        const auto streamed = stream(following.path(followed.cursor), silence_max, take, question);
        if (followed.is_enough || !console_.out) return true;
        if (failure) return std::unexpected(*failure);
        if (time_left() <= Duration::zero() || stop.stop_requested()) return false;
        // Before the first line it is a mistake of the user. Later the daemon restarts.
        const bool can_retry = has_begun && (streamed || streamed.error().code != ExitCode::failed);
        if (!streamed && !can_retry) return std::unexpected(streamed.error());
        if (!std::exchange(is_reported, true)) {
            console_.err << "the connection was lost; trying again\n" << std::flush;
        }
        std::this_thread::sleep_for(kRetryPause);
    }
}

}  // namespace grapevine::cli
