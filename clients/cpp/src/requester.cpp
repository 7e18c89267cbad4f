#include "requester.hpp"

#include <sys/stat.h>
#include <unistd.h>

#include "wire.hpp"

namespace grapevine::detail {
namespace {

constexpr std::size_t kIdleConnectionsMax = 8;
constexpr std::chrono::seconds kIdleTimeMax(30);  // The daemon closes a connection after 60.
constexpr const char* kSystemSocket = "/run/grapevine/api.sock";

bool is_word(const std::string& text) {
    return !text.empty() && std::ranges::all_of(text, [](char c) { return c > ' ' && c <= '~'; });
}

Options complete(Options o) {
    const auto fill = [](std::string& value, const char* name) {
        if (value.empty()) value = variable(std::string("GRAPEVINE_") + name);
    };
    fill(o.overlay, "OVERLAY");
    if (o.state.empty()) {
        fill(o.url, "URL");
        fill(o.state, "STATE");
        fill(o.ca, "CA");
        if (o.token_file.empty()) fill(o.token, "TOKEN");
        fill(o.token_file, "TOKEN_FILE");
    }
    if (!o.url.empty()) static_cast<void>(Address(o.url));
    if (o.token.empty() || is_word(o.token)) return o;
    throw std::invalid_argument("the token has a space or a control character; remove it");
}

std::optional<uid_t> user_of_state_beside(const std::string& token_file) {
    const std::string path = token_file.substr(0, token_file.rfind('/') + 1) + "state.db";
    struct stat state{};
    return stat(path.c_str(), &state) == 0 ? std::optional(state.st_uid) : std::nullopt;
}

/// Is stopped when one of two tokens is.
struct EitherStop : std::stop_source {
    EitherStop(const std::stop_token& one, const std::stop_token& other)
        : first(one, [this] { request_stop(); }), second(other, [this] { request_stop(); }) {}
    std::stop_callback<std::function<void()>> first, second;
};

Refused refusal(int status, const std::string& detail, const std::string& cure,
                const std::string& field, Duration retry_after = {}) {
    const std::string cause = detail.empty() ? "HTTP " + std::to_string(status) : detail;
    Refused error(cure.empty() ? cause : cause + "; " + cure);
    std::tie(error.status, error.detail, error.cure, error.field, error.retry_after) =
        std::tie(status, cause, cure, field, retry_after);
    return error;
}

}  // namespace

std::string escape(std::string_view text) {
    std::string escaped;
    for (const unsigned char c : text) {
        const bool is_plain = c < 128 && (std::isalnum(c) || c == '-' || c == '_' || c == '.');
        const char* digits = "0123456789ABCDEF";
        escaped +=
            is_plain ? std::string{char(c)} : std::string{'%', digits[c / 16], digits[c % 16]};
    }
    return escaped;
}

Call publish_call(std::string_view topic, std::string_view payload, const Strings& after) {
    std::string path = "events?topic=" + escape(topic);
    for (const std::string& id : after) path += "&after=" + escape(id);
    return {"POST", std::move(path), std::string(payload), kRawBytes};
}

std::string variable(const std::string& name, const std::string& otherwise) {
    const char* value = std::getenv(name.c_str());
    return value && *value ? value : otherwise;
}

std::optional<std::string> read_file(const std::string& path, std::size_t bytes_max) {
    const std::unique_ptr<FILE, int (*)(FILE*)> file(fopen(path.c_str(), "re"), fclose);
    if (!file) return {};
    std::string content;
    for (char piece[4096];
         content.size() < bytes_max && !feof(file.get()) && !ferror(file.get());) {
        content.append(piece, fread(piece, 1, sizeof piece, file.get()));
    }
    return content;
}

std::string read_token(const std::string& path) {
    std::string token = read_file(path).value_or("");
    token.erase(0, token.find_first_not_of("\xef\xbb\xbf \t\r\n"));
    if (is_word(token.erase(token.find_last_not_of(" \t\r\n") + 1))) return token;
    throw Unavailable("cannot read a token from " + path + "; check its rights and content");
}

Requester::Requester(Options given, std::stop_token life)
    : options(complete(std::move(given))), life_(std::move(life)), overlay_(options.overlay) {}

Requester::Endpoint Requester::find() const {
    std::string token = options.token;
    std::optional<uid_t> user;
    const auto load_token = [&](const std::string& path) {
        if (!token.empty() || path.empty()) return;
        token = read_token(path);
        user = user_of_state_beside(path);
    };
    load_token(options.token_file);
    if (!options.url.empty()) return {Address(options.url), token, user};
    const std::string home = variable("XDG_STATE_HOME", variable("HOME") + "/.local/state");
    Strings folders{home + "/grapevine", "/var/lib/grapevine"};
    if (!options.state.empty()) folders = {options.state};
    for (const std::string& folder : folders) {
        boost::system::error_code error;
        const json::value run = json::parse(read_file(folder + "/run.json").value_or(""), error);
        std::string socket = Json(run)["socket"].text(), http = Json(run)["http"].text();
        if (!socket.empty()) return {Address("unix:" + socket), token};
        if (http.empty()) continue;
        if (http.starts_with("0.0.0.0:") || http.starts_with("[::]:")) {
            http = "127.0.0.1" + http.substr(http.rfind(':'));
        }
        load_token(folder + "/token");
        return {Address((Json(run)["tls"].flag() ? "https://" : "http://") + http), token, user};
    }
    if (options.state.empty() && access(kSystemSocket, F_OK) == 0) {
        return {Address(std::string("unix:") + kSystemSocket), token};
    }
    throw Unavailable("no readable run.json in " + folders.front() +
                      "; start 'grapevine agent', or set GRAPEVINE_URL");
}

std::string Requester::absolute(const std::string& path, const Deadline& deadline) {
    if (path.starts_with('/')) return path;
    if (const std::lock_guard lock(mutex_); !overlay_.empty()) {
        return "/v1/overlays/" + escape(overlay_) + "/" + path;
    }
    json::value answer;
    try {
        answer = parse(once({"GET", "/v1/overlays"}, deadline));
    } catch (const Unavailable& error) {
        throw Unavailable(error.what());  // The caller's own request was not sent.
    } catch (const Refused& error) {
        if (error.status != kUnknownOutcome) throw;
        throw Unavailable(error.what());
    }
    const std::vector<Json> all = Json(answer)["overlays"].list();
    if (all.empty()) throw Unavailable("the daemon has no overlay; create or join one");
    if (all.size() > 1) {
        throw refusal(400, "the daemon has several overlays",
                      "name one in the option overlay, or in GRAPEVINE_OVERLAY", "overlay");
    }
    const std::lock_guard lock(mutex_);
    return "/v1/overlays/" + escape(overlay_ = all[0]["name"].text()) + "/" + path;
}

std::string Requester::once(const Call& call, const Deadline& deadline,
                            const Connection::Consumer& consume) {
    if (!is_word(call.method) || !is_word(call.path)) {
        throw std::invalid_argument("the method or the path is invalid; percent-encode the path");
    }
    const std::string path = absolute(call.path, deadline);
    std::unique_lock lock(mutex_);
    if (life_.stop_requested()) throw Closed("the client is closed");
    const auto to = endpoint_ = endpoint_ ? endpoint_ : std::make_shared<Endpoint>(find());
    std::erase_if(to->idle, [](const auto& each) { return !each->is_usable(); });
    const bool is_new = to->idle.empty();
    auto connection = is_new ? std::make_unique<Connection>() : std::move(to->idle.back());
    if (!is_new) to->idle.pop_back();
    lock.unlock();
    EitherStop stop(life_, deadline.stop);
    connection->deadline = deadline.at;
    connection->stop = stop.get_token();
    const Connection::Consumer watched = [&](std::string& body) {
        consume(body);
        connection->deadline = after(kSilenceMax);
    };
    std::string request = call.method + " " + to->address.prefix + path + " HTTP/1.1\r\nHost: ";
    request += to->address.authority + (to->token.empty() ? "" : "\r\nAuthorization: Bearer ");
    request += to->token + "\r\nAccept: application/json\r\nContent-Type: " + call.media_type;
    request += "\r\nContent-Length: " + std::to_string(call.body.size()) + "\r\n\r\n";
    request += call.body;
    Response response;
    try {
        if (is_new) connection->open(to->address, options.ca, to->user);
        response = connection->exchange(request, consume ? watched : nullptr);
    } catch (const Unavailable& e) {
        if (life_.stop_requested()) throw Closed("the client is closed");
        throw Unavailable(std::string("no answer from the daemon: ") + e.what(), e.was_sent);
    }
    connection->deadline = after(kIdleTimeMax);
    if (lock.lock(); response.can_reuse && to->idle.size() < kIdleConnectionsMax) {
        to->idle.push_back(std::move(connection));
    }
    if (response.status < 300) return std::move(response.body);
    boost::system::error_code ignored;  // A proxy may refuse without JSON.
    const json::value problem = json::parse(response.body, ignored);
    throw refusal(response.status, Json(problem)["detail"].text(), Json(problem)["cure"].text(),
                  Json(problem)["field"].text(), response.retry_after);
}

std::string Requester::send(const Call& call, const Deadline& deadline, IfBusy if_busy) {
    bool has_new_token = false;
    for (int failures = 0;; ++failures) {
        Duration pause = pause_after(failures);
        try {
            return once(call, deadline);
        } catch (const Unavailable& error) {
            if (deadline.stop.stop_requested()) throw;
            reset();
            if ((error.was_sent && call.method != "GET") || after(pause) > deadline.at) throw;
        } catch (const Refused& error) {
            if (error.status == kUnknownOutcome) throw Unavailable(error.what(), true);
            if (error.status == 401) reset();
            if (error.status == 429 && if_busy == IfBusy::fail) throw;
            if (error.status == 429) pause = std::max(pause, error.retry_after);
            const bool may_repeat = error.status == 429 || error.status == 503 ||
                                    (error.status == 401 && !std::exchange(has_new_token, true));
            if (!may_repeat || after(pause) > deadline.at) throw;
        }
        sleep(deadline.at_most(pause));
    }
}

void Requester::reset() {
    const std::lock_guard lock(mutex_);
    endpoint_.reset();
}

bool Requester::sleep(const Deadline& until) const {
    EitherStop stop(life_, until.stop);
    Deadline{until.at, stop.get_token()}.sleep();
    return !life_.stop_requested();
}

void Requester::report(const std::string& failure) const try {
    if (options.on_error) return options.on_error(failure);
    fprintf(stderr, "grapevine: %s\n", failure.c_str());
} catch (...) {
    fprintf(stderr, "grapevine: on_error has thrown for this failure: %s\n", failure.c_str());
}

}  // namespace grapevine::detail
