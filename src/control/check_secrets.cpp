#include "control/check_secrets.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "base/bytes.hpp"
#include "base/text.hpp"
#include "base/text/percent.hpp"

namespace grapevine::control {
namespace {

/// Shorter texts, such as "-c" or "80", occur in an output by chance.
constexpr std::size_t kSecretBytesMin = 4;

/// Takes the secrets out of one check, and then out of its outputs.
class CheckSecrets {
public:
    void take_from(ServiceCheck& check) {
        if (check.consul && check.consul->output_bytes_max != 0)
            cut_at_ = std::min<std::uint64_t>(cut_at_, check.consul->output_bytes_max);
        if (check.type == CheckType::http) take_from_url(check.target);
        for (auto& [name, value] : check.headers) {
            note_with_value(value, " =");  // "Bearer TOKEN", "session=ID"
            value = kHiddenSecret;
        }
        if (!check.command.empty()) take_from_command(check.command);
        if (check.consul && !check.consul->body.empty())
            note(std::exchange(check.consul->body, std::string(kHiddenSecret)));
    }

    void hide_in(std::string& output) const {
        if (texts_.empty()) return;
        std::vector<bool> is_secret(output.size());
        const auto mark = [&](std::size_t at, std::size_t size) {
            std::fill_n(is_secret.begin() + static_cast<std::ptrdiff_t>(at), size, true);
        };
        for (const std::string_view text : texts_) {
            for (std::size_t at = output.find(text); at != std::string::npos;
                 at = output.find(text, at + text.size())) {
                mark(at, text.size());
            }
            // The limit of the output may have cut it.
            if (output.size() < cut_at_) continue;
            std::string_view start = text;
            while (!output.ends_with(start)) start.remove_suffix(1);
            mark(output.size() - start.size(), start.size());
        }
        std::string shown;
        for (std::size_t at = 0; at < output.size(); ++at) {
            if (!is_secret[at]) {
                shown += output[at];
            } else if (at == 0 || !is_secret[at - 1]) {
                shown += kHiddenSecret;
            }
        }
        output = shown.substr(0, kCheckOutputBytesMax);
    }

private:
    void note(std::string_view text) {
        if (text.size() >= kSecretBytesMin) texts_.emplace_back(text);
    }

    /// The text, and what follows the first separator in it.
    void note_with_value(std::string_view text, std::string_view separators) {
        note(text);
        const std::size_t at = text.find_first_of(separators);
        if (at != std::string_view::npos) note(text.substr(at + 1));
    }

    void take_from_command(std::vector<std::string>& command) {
        // A frequent mistake is the whole command line in the place of the program.
        std::string& program = command.front();
        if (const std::size_t blank = program.find(' '); blank != std::string::npos) {
            note(std::string_view(program).substr(blank + 1));
            program.replace(blank + 1, std::string::npos, kHiddenSecret);
        }
        for (std::size_t index = 1; index < command.size(); ++index) {
            const std::string argument = std::exchange(command[index], std::string(kHiddenSecret));
            note_with_value(argument, "=");
            if (argument.starts_with('-') && argument.size() > 2 && argument[1] != '-')
                note(std::string_view(argument).substr(2));  // -pPASSWORD
        }
    }

    void take_from_url(std::string& url) {
        if (const std::size_t slashes = url.find("://");
            !url.starts_with('/') && slashes != std::string::npos) {
            take_user(url, slashes + 3);
        }
        const std::size_t mark = url.find_first_of("?#");
        if (mark == std::string::npos) return;
        const std::string query = url.substr(mark + 1);
        for (std::size_t start = 0; start < query.size();) {
            const std::size_t end = std::min(query.find_first_of("&#", start), query.size());
            const std::string_view pair = std::string_view(query).substr(start, end - start);
            note_with_value(pair, "=");
            note_with_value(percent_decoded(pair), "=");
            start = end + 1;
        }
        url.replace(mark + 1, std::string::npos, kHiddenSecret);
    }

    /// `start`: of the authority.
    void take_user(std::string& url, std::size_t start) {
        const std::size_t at = url.rfind('@');
        if (at == std::string::npos) return;
        const std::size_t end = std::min(url.find_first_of("/?#", start), url.size());
        const std::string_view authority = std::string_view(url).substr(start, end - start);
        const std::size_t colon = authority.rfind(':');
        const bool is_only_host =
            !authority.contains('@') &&
            (colon == std::string_view::npos || authority.ends_with(']') ||
             parse_number<std::uint16_t>(authority.substr(colon + 1)).has_value());
        if (is_only_host) return;
        const std::string user(authority.substr(0, authority.rfind('@')));
        const std::string decoded = percent_decoded(user);
        note_with_value(user, ":");
        note_with_value(decoded, ":");
        note(to_base64(as_bytes(decoded + (user.contains(':') ? "" : ":"))));
        // With a '@' behind the authority it is not clear where the password ends.
        url.replace(start, at < end ? at - start : std::string::npos, kHiddenSecret);
    }

    std::vector<std::string> texts_;
    std::uint64_t cut_at_ = kCheckOutputBytesMax;
};

}  // namespace

bool has_secrets(const ServiceCheck& check) {
    ServiceCheck shown = check;
    CheckSecrets().take_from(shown);
    return shown != check;
}

bool may_see_secrets(const OwnService& service, const Registrar& caller) {
    if (caller.is_admin) return true;
    if (service.origin == "file") return false;
    // A token counts instead of the user of the socket.
    const Applicant& who = caller.applicant;
    return who.token.empty() ? who == service.registrant : who.token == service.registrant.token;
}

OwnService without_secrets(OwnService service) {
    for (ServiceCheck& check : service.spec.checks) CheckSecrets().take_from(check);
    for (CheckView& view : service.checks) {
        CheckSecrets secrets;
        secrets.take_from(view.check);
        secrets.hide_in(view.output);
        for (CheckChange& change : view.history) secrets.hide_in(change.output);
    }
    return service;
}

}  // namespace grapevine::control
