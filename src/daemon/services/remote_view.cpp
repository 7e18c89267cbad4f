#include "daemon/services/remote_view.hpp"

#include <array>
#include <utility>

#include "api/json/encode.hpp"
#include "base/limits.hpp"
#include "base/text/shorten.hpp"
#include "control/check_secrets.hpp"

namespace grapevine::daemon {
namespace {

/// What is kept of each check.
struct CheckDetail {
    std::size_t change_count;
    std::size_t output_bytes;
    std::size_t definition_bytes;  ///< Of its name, target, method, and each word of its command.
    std::size_t list_count;        ///< Of its headers, and of the words of its command.
};

constexpr std::size_t kPastOutputBytes = 128;
/// JSON needs up to six bytes for one, so only the encoded answer shows whether a step is enough.
constexpr std::array<CheckDetail, 6> kCheckDetails{{
    {kCheckHistoryMax, kCheckOutputBytesMax, kCheckTextBytesMax, kServiceTagsMax},
    {kCheckHistoryMax, 1024, kCheckTextBytesMax, kServiceTagsMax},
    {4, 256, kCheckTextBytesMax, kServiceTagsMax},
    {1, 256, kCheckNameBytesMax, 4},
    {0, 128, 64, 0},
    {0, 32, 16, 0},
}};

void shorten_definition(control::ServiceCheck& check, const CheckDetail& detail) {
    for (std::string* text : {&check.name, &check.target, &check.method})
        shorten(*text, detail.definition_bytes);
    if (check.headers.size() > detail.list_count) {
        check.headers.resize(detail.list_count);
        check.headers.emplace_back(kCutMark, kCutMark);
    }
    if (check.command.size() > detail.list_count) {
        check.command.resize(detail.list_count);
        check.command.emplace_back(kCutMark);
    }
    for (std::string& word : check.command) shorten(word, detail.definition_bytes);
}

}  // namespace

std::string remote_view_of(control::OwnService service) {
    // First, because a secret that is cut would not be recognised in an output.
    service = control::without_secrets(std::move(service));
    std::string text;
    for (const CheckDetail& detail : kCheckDetails) {
        for (control::ServiceCheck& check : service.spec.checks) shorten_definition(check, detail);
        for (control::CheckView& view : service.checks) {
            shorten_definition(view.check, detail);
            shorten(view.output, detail.output_bytes);
            if (view.history.size() > detail.change_count) {
                view.history.resize(detail.change_count + 1);
                view.history.back().output = kCutMark;
            }
            for (control::CheckChange& change : view.history)
                shorten(change.output, kPastOutputBytes);
        }
        text = api::encode(service);
        if (text.size() <= kQueryAnswerBytesMax) break;
    }
    return text;
}

}  // namespace grapevine::daemon
