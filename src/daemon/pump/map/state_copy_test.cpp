#include "daemon/pump/map/state_copy.hpp"

#include <gtest/gtest.h>

#include "base/reader.hpp"
#include "runtime/psk/psk_testing.hpp"

namespace grapevine::daemon::state_copy_test {
namespace {

using namespace std::chrono_literals;
using runtime::PskEnd;

runtime::PskKeys psk_of(std::uint8_t id) {
    runtime::PskKeys keys{"web", {{KeyId(id), {}}}};
    keys.keys.front().secret.fill(id);
    return keys;
}

/// Asks for everything from the beginning.
Bytes request() {
    Bytes bytes;
    Writer writer(bytes);
    writer.integer(std::uint8_t{1});
    writer.integer(std::uint64_t{0});
    writer.integer(std::uint64_t{0});
    return bytes;
}

/// Copies of a map with `pages_left` pages, and peers that keep to no rule.
class Copies : public runtime::PskStreams {
protected:
    void SetUp() override {
        StateCopies::Hooks hooks;
        hooks.page = [this](const wire::StatePosition&, std::size_t bytes_max) {
            protocol::SharedMap::CopyPage page;
            page.body.resize(bytes_max);
            if (--pages_left > 0) page.next = wire::StatePosition{Stamp(1), 1};
            return page;
        };
        hooks.take = [](ByteView) { return true; };
        hooks.ended = [this](bool is_whole) { copied = is_whole; };
        accepted = psk_of(1);
        hooks.find_key = std::ref(accepted);
        copies.emplace(loop, "web", Endpoint::v4(127, 0, 0, 1, 0), std::move(hooks));
        ASSERT_TRUE(copies->bound());
    }

    std::unique_ptr<PskEnd> peer() {
        auto stream = connect_to(*copies->bound(), psk_of(1));
        EXPECT_TRUE(stream) << describe(stream.error());
        return std::make_unique<PskEnd>(*std::move(stream));
    }

    int pages_left = 3;
    std::optional<bool> copied;
    std::optional<StateCopies> copies;
};

TEST_F(Copies, a_request_is_answered_with_all_pages) {
    const auto asker = peer();
    asker->write_all({request()});
    EXPECT_TRUE(wait_for([&] { return asker->ended.has_value(); }));
    EXPECT_EQ(asker->frames.size(), 3U);
    EXPECT_TRUE(asker->ended->has_value());
}

TEST_F(Copies, a_second_request_on_one_stream_ends_the_stream_and_nothing_else) {
    pages_left = 1'000'000;
    const auto impatient = peer();
    impatient->write_all({request(), request(), Bytes{7}});
    EXPECT_TRUE(wait_for([&] { return impatient->ended.has_value(); }));
    pages_left = 3;
    const auto next = peer();
    next->write_all({request()});
    EXPECT_TRUE(wait_for([&] { return next->frames.size() == 3; }));
}

TEST_F(Copies, a_request_of_an_unknown_form_ends_the_stream) {
    const auto asker = peer();
    asker->write_all({Bytes{9}, request()});
    EXPECT_TRUE(wait_for([&] { return asker->ended.has_value(); }));
    EXPECT_TRUE(asker->frames.empty());
}

TEST_F(Copies, end_while_somebody_copies) {
    pages_left = 1'000'000;
    const auto asker = peer();
    asker->write_all({request()});
    ASSERT_TRUE(wait_for([&] { return asker->frames.size() > 2; }));
    copies.reset();
    EXPECT_TRUE(wait_for([&] { return asker->ended.has_value(); }));
}

TEST_F(Copies, pages_that_nobody_asked_for_do_no_harm) {
    listen(psk_of(1));
    copies->fetch({listener->bound()}, wire::kStateBegin, [] { return psk_of(1).keys[0]; });
    for (int attempt = 0; attempt < StateCopies::kAttempts; ++attempt) {
        EXPECT_FALSE(copied);
        ASSERT_TRUE(wait_for([&] { return servers.size() > static_cast<std::size_t>(attempt); }));
        servers.back()->write_all({Bytes{0}, Bytes(17, 0), Bytes(17, 1), Bytes(17, 0)});
    }
    EXPECT_TRUE(wait_for([&] { return copied.has_value(); }));
    EXPECT_FALSE(*copied);
}

TEST_F(Copies, are_had_with_the_keys_of_now_only) {
    accepted = psk_of(2);
    EXPECT_FALSE(connect_to(*copies->bound(), psk_of(1)));
    EXPECT_TRUE(connect_to(*copies->bound(), psk_of(2)));
}

TEST_F(Copies, an_open_stream_does_not_outlast_an_eviction) {
    pages_left = 1'000'000;
    const auto asker = peer();
    asker->write_all({request()});
    ASSERT_TRUE(wait_for([&] { return !asker->frames.empty(); }));
    copies->interrupt();
    EXPECT_TRUE(wait_for([&] { return asker->ended.has_value(); }));
}

}  // namespace
}  // namespace grapevine::daemon::state_copy_test
