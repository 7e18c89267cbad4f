#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "control/testing/listed_services.hpp"

namespace grapevine::api::testing {

/// Services as a test sets them.
class FakeServices : public control::testing::ListedServices {
public:
    FakeServices() {
        control::ServiceInstance instance;
        instance.id = "web-1";
        instance.name = "web";
        instance.address = "10.0.0.1";
        instance.port = 8080;
        instance.tags = {"blue"};
        instance.metadata = {{"path", "/api"}};
        instance.status = control::ServiceStatus::passing;
        instance.is_available = true;
        instance.host = "alpha";
        instance.host_id = "00000000000000aa";
        instance.host_status = control::MemberStatus::alive;
        instance.labels = {{"rack", "r1"}};
        view.name = "web";
        view.index = 7;
        view.instances = {instance};
        instance.id = "web-2";
        instance.host = "beta";
        instance.host_id = "00000000000000bb";
        instance.status = control::ServiceStatus::critical;
        instance.is_available = false;
        instance.reason = "its checks fail";
        view.instances.push_back(instance);
    }

    std::vector<control::ServiceSummary> list() const override {
        return {{view.name, view.index, view.instances.size(), 1, {"blue"}}};
    }
    control::ServiceView find(const std::string& name) const override {
        return name == view.name ? view_of(name, view.index, view.instances) : view_of(name, 3, {});
    }
    void visit_hosts(const std::function<void(const control::HostBrief&)>& visit) const override {
        for (const std::uint64_t id : {0xaaU, 0xbbU})
            visit({.id = MemberId(id), .addresses = {}, .labels = {}});
    }
    control::ServiceRows find_on(MemberId host) const override {
        control::ServiceRows rows = find(view.name).list->rows();
        std::erase_if(
            rows, [&](const auto& row) { return row->instance.host_id != control::id_text(host); });
        return rows;
    }
    std::uint64_t index_of(const std::string& name) const override {
        return find(name).list->index();
    }
    std::shared_ptr<void> on_change(const std::string&, std::function<void()> wake) override {
        auto handle = std::make_shared<std::function<void()>>(std::move(wake));
        wakes.push_back(handle);
        return handle;
    }
    void change() {
        ++view.index;
        const auto now = wakes;
        for (const auto& weak : now) {
            if (const auto wake = weak.lock()) (*wake)();
        }
    }

    std::vector<control::OwnService> list_own() const override { return {own()}; }
    Outcome<control::OwnService> find_own(const std::string& id) const override {
        if (id == "web-1") return own();
        return refuse(Refusal::Code::not_found, "no such service", "", "service");
    }
    void put(control::ServiceSpec spec, const control::Registrar& by,
             Reply<control::OwnService> reply) override {
        registered = std::move(spec);
        registrar = by;
        reply(own());
    }
    void erase(const std::string&, control::ServiceOwner, Reply<void> reply) override { reply({}); }
    void stop(const std::string&, control::ServiceOwner, Reply<void> reply) override { reply({}); }
    Outcome<control::OwnService> report(const std::string&,
                                        const control::HealthReport& said) override {
        reported = to_string(said.status);
        return own();
    }
    Outcome<std::shared_ptr<void>> hold(const std::string&, control::ServiceOwner,
                                        TellHolder tell) override {
        ++holders;
        tell_holder = std::move(tell);
        return std::shared_ptr<void>(nullptr, [this](void*) { --holders; });
    }
    void check_now(const std::string&, Reply<control::OwnService> reply) override { reply(own()); }
    void maintain(const std::string& id, std::optional<control::Maintenance> wanted,
                  Reply<void> reply) override {
        maintained = id + (wanted ? ": " + wanted->reason : " is back");
        reply({});
    }

    static control::OwnService own() {
        control::OwnService service;
        service.spec.id = "web-1";
        service.spec.name = "web";
        service.spec.checks = {{.type = control::CheckType::http, .name = "http", .target = "/"}};
        service.status = control::ServiceStatus::passing;
        service.origin = "api";
        service.checks = {{service.spec.checks.front(),
                           service.status,
                           "HTTP 200 OK",
                           12,
                           {{service.status, "", 12}}}};
        return service;
    }

    struct {
        std::string name;
        std::uint64_t index = 0;
        std::vector<control::ServiceInstance> instances;
    } view;
    std::vector<std::weak_ptr<std::function<void()>>> wakes;
    std::optional<control::ServiceSpec> registered;
    control::Registrar registrar;
    std::string reported;
    std::string maintained;
    int holders = 0;
    TellHolder tell_holder;
};

}  // namespace grapevine::api::testing
