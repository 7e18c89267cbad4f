#pragma once

#include <cassert>
#include <fmt/core.h>
#include <map>
#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

#include "control/testing/listed_services.hpp"
#include "xds/server.hpp"

// A server and the messages of its clients, for tests and the fuzz target.
namespace grapevine::xds::testing {

using Texts = std::vector<std::string>;

inline std::string request_of(Type type, const Texts& names, const std::string& nonce = "",
                              const std::string& rejection = "") {
    std::string bytes;
    protozero::pbf_writer writer(bytes);
    protozero::pbf_writer(writer, 2).add_string(1, "shop");
    for (const std::string& name : names) writer.add_string(3, name);
    writer.add_string(4, std::string(kTypeUrls.at(static_cast<std::size_t>(type))));
    writer.add_string(5, nonce);
    if (!rejection.empty()) protozero::pbf_writer(writer, 6).add_string(2, rejection);
    return bytes;
}

/// The fields at the end of a path of nested fields. Numbers are given as text.
inline Texts fields_at(const std::string& message, std::initializer_list<std::uint32_t> path) {
    Texts level = {message};
    for (const std::uint32_t number : path) {
        for (const std::string& outer : std::exchange(level, {})) {
            for (protozero::pbf_reader reader(outer); reader.next(number);) {
                const bool is_number = reader.wire_type() == protozero::pbf_wire_type::varint;
                level.push_back(is_number ? std::to_string(reader.get_uint64())
                                          : reader.get_string());
            }
        }
    }
    return level;
}

struct Response {
    explicit Response(const std::string& bytes)
        : nonce(fields_at(bytes, {5}).at(0)), names(fields_at(bytes, {2, 2, 1})) {
        if (fields_at(bytes, {4}).at(0) != kTypeUrls.back()) return;
        for (const std::string& locality : fields_at(bytes, {2, 2, 2})) {
            weights.push_back(fields_at(locality, {3, 1}).at(0));
            for (const std::string& socket : fields_at(locality, {2, 1, 1, 1}))
                addresses.push_back(fields_at(socket, {2}).at(0) + ' ' +
                                    fields_at(socket, {3}).at(0));
        }
    }

    std::string nonce;
    Texts names;
    Texts addresses;  ///< "10.0.0.1 80"
    Texts weights;    ///< Of the localities.
};

/// Keeps what its readers report.
struct ReadServices : control::testing::ListedServices {
    struct Reader {
        control::AttachedReader attached;
        std::uint64_t index = 0;
        std::string refusal{};
    };

    Attachment attach(control::AttachedReader reader,
                      std::function<void(const control::ListDemand&)> /*demand*/) override {
        const Number number = ++last_number;
        all_readers->emplace(number, Reader{std::move(reader)});
        return {number, {nullptr, [all = all_readers, number](void*) { all->erase(number); }}};
    }
    void has_list(Number number, const std::string& name, std::uint64_t index,
                  const std::string& refusal) override {
        Reader& reader = all_readers->at(number);
        assert(reader.attached.names == Texts{name});
        reader.index = index;
        reader.refusal = refusal;
    }

    std::shared_ptr<std::map<Number, Reader>> all_readers =
        std::make_shared<std::map<Number, Reader>>();
    Number last_number = 0;
};

/// The default overlay is "demo". Stream 1 is open.
struct Bench {
    Bench() { server.open(1, Endpoint::v4(127, 0, 0, 1, 1)); }

    /// The responses to this message, and to all changes before it.
    std::vector<Response> send(const std::string& message, Server::Stream stream = 1) {
        server.receive(now, stream, message);
        return pass();
    }
    std::vector<Response> pass(Duration time = {}) {
        server.advance(now += time);
        std::vector<Response> responses;
        while (const auto action = server.poll()) {
            if (const auto* const sent = std::get_if<Server::Send>(&*action)) {
                responses.emplace_back(sent->message);
            } else {
                ++refusals;
            }
        }
        return responses;
    }
    Outcome<std::shared_ptr<control::Services>> find(const std::string& name) {
        const auto found = overlays.find(name.empty() ? "demo" : name);
        if (found != overlays.end()) return found->second;
        return refuse(Refusal::Code::not_found, "no such overlay", "");
    }

    std::shared_ptr<ReadServices> services = std::make_shared<ReadServices>();
    std::map<std::string, std::shared_ptr<ReadServices>> overlays = {{"demo", services}};
    Instant now{};
    int refusals = 0;
    int wakes = 0;
    Server server{{[this](const std::string& name) { return find(name); },
                   {{"grapevine", "internal"}},
                   [this] { ++wakes; }}};
};

}  // namespace grapevine::xds::testing
