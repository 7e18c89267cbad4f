#pragma once

#include <cstddef>
#include <expected>
#include <optional>
#include <string>
#include <string_view>

// The messages of gRPC, and those of its service grpc.health.v1.Health.
// Source: doc/PROTOCOL-HTTP2.md and doc/health-checking.md of the gRPC project.
namespace grapevine::runtime {

/// Before each message of a body: 1 if it is compressed, and its length, big-endian.
inline constexpr std::size_t kGrpcPrefixBytes = 5;

/// With its prefix.
[[nodiscard]] std::string grpc_body_of(std::string_view message);
/// Nothing unless the body is exactly one message that is not compressed.
[[nodiscard]] std::optional<std::string_view> grpc_message_in(std::string_view body);

inline constexpr std::string_view kGrpcHealthPath = "/grpc.health.v1.Health/Check";

/// The body of the request. An empty `service` asks about the whole server.
[[nodiscard]] std::string grpc_health_question(std::string_view service);

struct GrpcAnswer {
    std::string http_status{};
    std::string status{};   ///< The field grpc-status.
    std::string message{};  ///< The field grpc-message.
    std::string body{};
};

/// Succeeds only for the status 0 with the value SERVING. The error is a sentence without its
/// subject, which is the server: "is not serving".
[[nodiscard]] std::expected<void, std::string> judge_grpc_health(const GrpcAnswer& answer,
                                                                 std::string_view service);

}  // namespace grapevine::runtime
