#include "runtime/grpc/health.hpp"

#include <cstdint>
#include <fmt/core.h>
#include <protozero/exception.hpp>
#include <protozero/pbf_reader.hpp>
#include <protozero/pbf_writer.hpp>

#include "base/text/percent.hpp"

namespace grapevine::runtime {
namespace {

/// HealthCheckResponse.ServingStatus
enum class Serving : std::uint8_t { unknown, yes, no, no_such_service };

std::string grpc_prefix(std::size_t size) {
    std::string prefix(1, '\0');
    for (const unsigned shift : {24U, 16U, 8U, 0U})
        prefix += static_cast<char>((size >> shift) & 0xffU);
    return prefix;
}

/// Nothing if the body is malformed.
std::optional<Serving> serving_in(std::string_view body) {
    const auto message = grpc_message_in(body);
    if (!message) return std::nullopt;
    std::uint64_t value = 0;
    // The library reports errors by exceptions.
    try {
        protozero::pbf_reader reader(message->data(), message->size());
        while (reader.next(1, protozero::pbf_wire_type::varint)) value = reader.get_uint64();
    } catch (const protozero::exception&) {
        return std::nullopt;
    }
    const bool is_known = value <= static_cast<std::uint64_t>(Serving::no_such_service);
    return is_known ? static_cast<Serving>(value) : Serving::unknown;
}

}  // namespace

std::string grpc_body_of(std::string_view message) {
    return grpc_prefix(message.size()).append(message);
}

std::optional<std::string_view> grpc_message_in(std::string_view body) {
    if (body.size() < kGrpcPrefixBytes) return std::nullopt;
    const std::string_view message = body.substr(kGrpcPrefixBytes);
    if (!body.starts_with(grpc_prefix(message.size()))) return std::nullopt;
    return message;
}

std::string grpc_health_question(std::string_view service) {
    std::string message;
    if (!service.empty())
        protozero::pbf_writer(message).add_string(1, service.data(), service.size());
    return grpc_body_of(message);
}

std::expected<void, std::string> judge_grpc_health(const GrpcAnswer& answer,
                                                   std::string_view service) {
    using std::unexpected;
    constexpr std::string_view kOk = "0";
    constexpr std::string_view kNotFound = "5";
    constexpr std::string_view kUnimplemented = "12";
    if (answer.status.empty())
        return unexpected(fmt::format("answers HTTP {} without gRPC", answer.http_status));
    if (answer.status == kUnimplemented)
        return unexpected("has no health service (grpc.health.v1.Health)");
    const auto serving = answer.status == kOk ? serving_in(answer.body) : std::nullopt;
    if (answer.status == kNotFound || serving == Serving::no_such_service)
        return unexpected(fmt::format("does not know the service \"{}\"", service));
    if (answer.status != kOk) {
        return unexpected(fmt::format("answers with the gRPC status {}{}{}", answer.status,
                                      answer.message.empty() ? "" : ": ",
                                      percent_decoded(answer.message)));
    }
    if (!serving) return unexpected("answers with a message that is not valid");
    if (serving == Serving::yes) return {};
    return unexpected(serving == Serving::no ? "is not serving" : "does not know if it is serving");
}

}  // namespace grapevine::runtime
