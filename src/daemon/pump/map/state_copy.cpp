#include "daemon/pump/map/state_copy.hpp"

#include <algorithm>
#include <utility>

#include "base/reader.hpp"
#include "runtime/log.hpp"

namespace grapevine::daemon {
namespace {

constexpr std::uint8_t kVersion = 1;
constexpr std::uint8_t kMore = 1;

void write_position(Writer& writer, const wire::StatePosition& position) {
    writer.integer(position.stamp.value());
    writer.integer(position.id);
}

Result<wire::StatePosition> read_position(Reader& reader) {
    const Stamp stamp(GV_TRY(reader.integer<std::uint64_t>("copy.stamp")));
    return wire::StatePosition{stamp, GV_TRY(reader.integer<std::uint64_t>("copy.id"))};
}

}  // namespace

StateCopies::StateCopies(runtime::Loop& loop, std::string overlay, const Endpoint& bind,
                         Hooks hooks)
    : loop_(loop), overlay_(std::move(overlay)), hooks_(std::move(hooks)) {
    limits_.rate = std::make_shared<runtime::SendRate>(kRate);
    auto listener = runtime::PskListener::listen(
        loop_, {bind, overlay_, hooks_.find_key, limits_},
        [this](runtime::PskStream stream) { serve(std::move(stream)); });
    if (listener) {
        listener_.emplace(*std::move(listener));
    } else {
        runtime::log::warn("state",
                           "'{}': other members cannot copy the key-value store from this one: {}",
                           overlay_, describe(listener.error()));
    }
}

void StateCopies::interrupt() {
    for (const auto& serving : serving_) serving->cut();
    sweep();
}

std::optional<Endpoint> StateCopies::bound() const {
    if (!listener_) return std::nullopt;
    return listener_->bound();
}

// -- Serving --

void StateCopies::serve(runtime::PskStream stream) {
    sweep();
    auto serving = std::make_shared<Serving>();
    serving->stream.emplace(std::move(stream));
    serving_.push_back(serving);
    runtime::log::info("state", "'{}': {} copies the key-value store", overlay_,
                       to_string(serving->stream->peer()));
    serving->stream->start(
        {[this, serving](ByteView frame) { on_request(serving, frame); },
         // The stream is destroyed later, because it calls this itself.
         [this, serving, later = lifetime_.guard([this] { sweep(); })](const Outcome<void>&) {
             serving->is_ended = true;
             loop_.post(later);
         }});
}

void StateCopies::sweep() {
    std::erase_if(serving_, [](const auto& serving) { return serving->is_ended; });
}

void StateCopies::Serving::cut() {
    is_ended = true;
    stream.reset();
}

void StateCopies::on_request(const std::shared_ptr<Serving>& serving, ByteView frame) {
    // A page may be on its way, and the stream takes one frame at a time.
    if (std::exchange(serving->is_asked, true)) return serving->cut();
    Reader reader(frame);
    const auto version = reader.integer<std::uint8_t>("copy.version");
    const auto start = read_position(reader);
    if (!version || *version != kVersion || !start || !reader.at_end()) {
        runtime::log::warn("state", "'{}': {} asks for a copy in a form that is not known here",
                           overlay_, to_string(serving->stream->peer()));
        return serving->stream->finish();
    }
    serving->next = *start;
    send_page(serving);
}

void StateCopies::send_page(const std::shared_ptr<Serving>& serving) {
    if (serving->is_ended) return;
    if (serving->is_last) return serving->stream->finish();
    auto page = hooks_.page(serving->next, kPageBytes);
    Bytes frame;
    frame.reserve(page.body.size() + 17);
    Writer writer(frame);
    writer.integer(page.next ? kMore : std::uint8_t{0});
    write_position(writer, page.next.value_or(wire::kStateEnd));
    writer.bytes(page.body);
    serving->is_last = !page.next;
    if (page.next) serving->next = *page.next;
    serving->stream->write(frame, [this, serving] { send_page(serving); });
}

// -- Fetching --

void StateCopies::fetch(std::vector<Endpoint> from, const wire::StatePosition& start, OwnKey key) {
    fetching_.emplace(std::move(from));
    fetching_->next = start;
    fetching_->key = std::move(key);
    loop_.post(lifetime_.guard([this] { connect(); }));
}

void StateCopies::connect() {
    if (!fetching_) return;
    const auto key = fetching_->key();
    if (!key || fetching_->attempts == kAttempts || fetching_->from.empty()) return finish(false);
    ++fetching_->attempts;
    const Endpoint& to = fetching_->from[fetching_->address++ % fetching_->from.size()];
    fetching_->connector.emplace(
        loop_, to, overlay_, *key, limits_,
        [this](Outcome<runtime::PskStream> stream) { on_connected(std::move(stream)); });
}

void StateCopies::on_connected(Outcome<runtime::PskStream> stream) {
    if (!stream) {
        runtime::log::info("state", "'{}': no copy of the key-value store: {}", overlay_,
                           describe(stream.error()));
        loop_.post(lifetime_.guard([this] { connect(); }));
        return;
    }
    fetching_->stream.emplace(*std::move(stream));
    const auto ended =
        lifetime_.guard([this](const Outcome<void>& outcome) { on_fetch_ended(outcome); });
    fetching_->stream->start({[this](ByteView frame) { on_page(frame); },
                              [this, ended](const Outcome<void>& outcome) {
                                  // From within the stream, which this destroys.
                                  loop_.post([ended, outcome] { ended(outcome); });
                              }});
    Bytes request;
    Writer writer(request);
    writer.integer(kVersion);
    write_position(writer, fetching_->next);
    fetching_->stream->write(request, [] {});
}

void StateCopies::on_page(ByteView frame) {
    if (fetching_->is_whole) return;
    if (!fetching_->key()) {  // Its sender was evicted meanwhile.
        fetching_->stream.reset();
        return loop_.post(lifetime_.guard([this] { on_fetch_ended({}); }));
    }
    Reader reader(frame);
    const auto flags = reader.integer<std::uint8_t>("copy.flags");
    const auto next = read_position(reader);
    const auto cells = reader.bytes(reader.remaining(), "copy.cells");
    if (!flags || !next || !cells || !hooks_.take(*cells)) {
        runtime::log::warn("state", "'{}': a page of the key-value store from {} is malformed",
                           overlay_, to_string(fetching_->stream->peer()));
        // Ignore any further frames.
        fetching_->stream.reset();
        loop_.post(lifetime_.guard([this] { on_fetch_ended({}); }));
        return;
    }
    // The copy made progress: reset the count of attempts.
    fetching_->attempts = 0;
    fetching_->next = *next;
    fetching_->is_whole = *flags != kMore;
    if (fetching_->is_whole) fetching_->stream->finish();
}

void StateCopies::on_fetch_ended(const Outcome<void>& outcome) {
    if (!fetching_) return;
    if (fetching_->is_whole) return finish(true);
    if (!outcome) {
        runtime::log::info("state", "'{}': the copy of the key-value store broke off: {}", overlay_,
                           describe(outcome.error()));
    }
    fetching_->stream.reset();
    fetching_->connector.reset();
    connect();
}

void StateCopies::finish(bool is_whole) {
    fetching_.reset();
    hooks_.ended(is_whole);
}

StateCopies::~StateCopies() {
    lifetime_.end();
    // Each stream holds callbacks into this object, which would outlive it.
    for (const auto& serving : serving_) serving->cut();
}

}  // namespace grapevine::daemon
