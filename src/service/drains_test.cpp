#include "service/drains.hpp"

#include <gtest/gtest.h>

namespace grapevine::service::drains_test {
namespace {

struct DrainsTest : ::testing::Test {
    Drains drains{StoredServices()};
    WallTime now{1000};
    std::uint32_t number = 0;

    void add_program(const std::string& id, std::uint64_t port, const std::string& name = "web") {
        Registration program{.spec = {.name = name}, .number = ++number};
        program.spec.id = id;
        program.spec.port = port;
        program.spec.checks = {{.type = control::CheckType::connection}};
        drains.add_instance(program);
    }
    void drain(const std::string& id, std::optional<std::uint64_t> ends_in_ms = {}) {
        ++now.unix_ms;
        drains.drain(now, id, {.reason = "disk", .ends_in_ms = ends_in_ms});
    }
    [[nodiscard]] bool is_out(const std::string& id) const {
        return drains.of_instance(id) != nullptr;
    }
};

TEST_F(DrainsTest, a_drain_outlives_its_instance_and_ends_when_it_is_restored) {
    add_program("web", 80);
    drain("web");
    EXPECT_EQ(drains.remove_instance("web"), Drains::Changed());
    add_program("web", 81);
    EXPECT_TRUE(is_out("web"));
    EXPECT_EQ(drains.restore("web").value(), Drains::Changed{"web"});
    EXPECT_FALSE(is_out("web"));
}

TEST_F(DrainsTest, a_shared_id_covers_the_programs_of_its_service_and_no_part_is_restored_alone) {
    add_program("web", 80);
    add_program("web-81", 81);
    add_program("web-82", 82, "other");
    drain("web");
    EXPECT_FALSE(drains.restore("web-81"));
    EXPECT_TRUE(is_out("web-81"));
    EXPECT_FALSE(is_out("web-82"));
}

TEST_F(DrainsTest, the_restore_of_a_shared_id_ends_the_drain_of_a_part_that_has_ended) {
    add_program("web-81", 81);
    drain("web-81");
    EXPECT_EQ(drains.remove_instance("web-81"), Drains::Changed{"web-81"});
    EXPECT_EQ(drains.restore("web").value(), Drains::Changed{"web-81"});
    EXPECT_EQ(drains.find("web-81"), nullptr);
}

TEST_F(DrainsTest, beyond_the_limit_the_oldest_drain_without_an_instance_ends) {
    for (std::size_t count = 0; count <= kServicesMax; ++count) {
        const std::string id = "job" + std::to_string(count);
        add_program(id, 0);
        drain(id);
        EXPECT_EQ(drains.remove_instance(id).contains("job0"), count == kServicesMax);
    }
    EXPECT_EQ(drains.find("job0"), nullptr);
    EXPECT_NE(drains.find("job1"), nullptr);
}

TEST_F(DrainsTest, the_window_of_a_drained_host_names_the_service_of_an_instance_that_has_ended) {
    add_program("web", 80);
    drain("", 500);
    const std::int64_t until_ms = now.unix_ms + 500;
    EXPECT_EQ(drains.windows(), (std::vector{MaintenanceWindow{1, until_ms}}));
    EXPECT_EQ(drains.remove_instance("web"), Drains::Changed());
    EXPECT_EQ(drains.windows(), (std::vector{MaintenanceWindow{0, until_ms, "web", "disk"}}));
    EXPECT_EQ(drains.restore("").value(), Drains::Changed{""});
    EXPECT_TRUE(drains.windows().empty());
}

}  // namespace
}  // namespace grapevine::service::drains_test
