#pragma once

#include <cassert>
#include <fmt/core.h>

#include "base/reader.hpp"
#include "control/testing/listed_services.hpp"
#include "dns/responder.hpp"

// A client and a responder for tests and the fuzz target.
namespace grapevine::dns::testing {

/// `edns_bytes`: 0 for a question without EDNS.
inline Bytes question_of(std::string_view name, Type type, std::uint16_t edns_bytes = 0) {
    Bytes bytes = {0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, edns_bytes != 0};
    Writer writer(bytes);
    for (bool is_root = false; !is_root;) {
        const std::string_view label = name.substr(0, name.find('.'));
        writer.sized_text(label);
        name.remove_prefix(std::min(name.size(), label.size() + 1));
        is_root = label.empty();
    }
    writer.integer(static_cast<std::uint16_t>(type));
    writer.integer<std::uint16_t>(1);
    if (edns_bytes == 0) return bytes;
    bytes.insert(bytes.end(), {0, 0, 41});
    writer.integer(edns_bytes);
    bytes.resize(bytes.size() + 6);
    return bytes;
}

/// Reads an answer, and asserts that every byte of it is well formed.
class Answer {
public:
    explicit Answer(Bytes message) : bytes(std::move(message)) {
        Reader reader(bytes);
        word(reader);
        const unsigned flags = word(reader);
        code = static_cast<Code>(flags & 0xfU);
        is_truncated = (flags & 0x200U) != 0;
        const unsigned counts[] = {word(reader), word(reader), word(reader), word(reader)};
        for (unsigned done = 0; done < counts[0]; ++done) {
            name = read_name(reader);
            word(reader);
            word(reader);
        }
        const unsigned* count = counts;
        for (auto* section : {&records, &authority, &additional}) {
            for (unsigned left = *++count; left > 0; --left) read_record(reader, *section);
        }
        assert(reader.at_end());
    }

    Bytes bytes;
    Code code{};
    bool is_truncated = false;
    std::string name;
    /// The data as text, after the owner if that is not the name in question.
    std::vector<std::string> records, authority, additional;

private:
    static unsigned word(Reader& reader) { return reader.integer<std::uint16_t>("").value(); }
    static unsigned byte(Reader& reader) { return reader.integer<std::uint8_t>("").value(); }

    std::string read_name(Reader& reader) const {
        const unsigned length = byte(reader);
        if (length == 0) return {};
        if (length >= 0xc0) {
            Reader earlier(ByteView(bytes).subspan((length - 0xc0) * 256 + byte(reader)));
            return read_name(earlier);
        }
        assert(length <= 63);
        const std::string label(as_text(reader.bytes(length, "").value()));
        return label + '.' + read_name(reader);
    }

    void read_record(Reader& reader, std::vector<std::string>& section) {
        const std::string owner = read_name(reader);
        const auto type = static_cast<Type>(word(reader));
        word(reader);
        const unsigned upper = reader.integer<std::uint32_t>("").value() >> 24U;
        Reader data(reader.bytes(word(reader), "").value());
        std::string text = owner == name ? "" : owner + " ";
        if (type == Type::opt) {
            code = static_cast<Code>(static_cast<unsigned>(code) + upper * 16);
            return;
        }
        if (type == Type::a || type == Type::aaaa) {
            Endpoint address = Endpoint::v4(0, 0, 0, 0, 0);
            std::ranges::copy_backward(data.bytes(type == Type::a ? 4 : 16, "").value(),
                                       address.ip.end());
            text += ip_to_string(address);
        } else if (type == Type::txt) {
            while (!data.at_end()) text += as_text(data.bytes(byte(data), "").value());
        } else if (type == Type::soa) {
            read_name(data);
            read_name(data);
            text += fmt::format("SOA {}", data.bytes(20, "").value().back());
        } else {
            for (int field = 0; type == Type::srv && field < 3; ++field)
                text += fmt::format("{} ", word(data));
            text += read_name(data);
        }
        assert(data.at_end());
        section.push_back(text);
    }
};

inline const Endpoint kHere = Endpoint::v4(127, 0, 0, 1, 5353);
inline const Endpoint kNeighbour = Endpoint::v4(10, 0, 0, 9, 5353);

/// Answers for the domains gv.internal and consul, the overlay "prod", and the network 10.0.0.0/8.
struct Bench {
    explicit Bench(Responder::Options options = {})
        : responder(
              completed(std::move(options)),
              [this](const std::string& overlay) -> Outcome<std::shared_ptr<control::Services>> {
                  if (services && (overlay.empty() || overlay == "prod")) return services;
                  return refuse(Refusal::Code::not_found, "no such overlay", "");
              },
              7) {}

    /// Without waiting for a lookup.
    Bytes answer(ByteView message, const Endpoint& from, Responder::Way way) {
        return responder.answer(now, message, from, way, Responder::Wait::impossible).value();
    }

    std::shared_ptr<control::testing::ListedServices> services =
        std::make_shared<control::testing::ListedServices>();
    Instant now{};
    Responder responder;

private:
    static Responder::Options completed(Responder::Options options) {
        options.domains.push_back(*parse_name("gv.internal"));
        options.domains.push_back(*parse_name("consul"));
        options.networks = {*Subnet::parse("10.0.0.0/8")};
        return options;
    }
};

}  // namespace grapevine::dns::testing
