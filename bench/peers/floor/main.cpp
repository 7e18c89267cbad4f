// The least that any system must do to deliver an event: one datagram to each other member, and one
// line to each subscriber. It has no membership, no encryption and no repair.
//
// usage: floor INDEX COUNT
//
// Member INDEX of COUNT has the address 127.0.1.(INDEX + 1). It serves one publisher, which sends
// payloads of kPayloadBytes, and one subscriber. A new connection replaces the previous one.

#include <arpa/inet.h>
#include <array>
#include <cerrno>
#include <charconv>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <netinet/tcp.h>
#include <string_view>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>
#include <vector>

namespace {

constexpr std::uint16_t kPublisherPort = 7001;
constexpr std::uint16_t kSubscriberPort = 7002;
constexpr std::uint16_t kDatagramPort = 7003;
constexpr std::uint32_t kFirstAddress = 0x7f000101;
constexpr std::uint32_t kMembersMax = 200;
constexpr std::size_t kPayloadBytes = 64;
/// About the sizes of Grapevine's datagram and server-sent event for such a payload.
constexpr std::size_t kDatagramBytes = 150;
constexpr std::size_t kLineBytes = 350;
/// Events per read. More wait in the socket for the next one.
constexpr std::size_t kBatchMax = 64;
constexpr int kReceiveBufferBytes = 4 << 20;

template <typename Number>
Number checked(Number result, const char* call) {
    if (result >= 0) return result;
    std::perror(call);
    std::exit(1);
}

sockaddr_in endpoint(std::uint32_t index, std::uint16_t port) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(port);
    address.sin_addr.s_addr = htonl(kFirstAddress + index);
    return address;
}

void set_option(int socket, int level, int name, int value) {
    checked(setsockopt(socket, level, name, &value, sizeof value), "setsockopt");
}

class Member {
public:
    Member(std::uint32_t index, std::uint32_t count)
        : datagrams_(open(SOCK_DGRAM, endpoint(index, kDatagramPort))),
          publishers_(open(SOCK_STREAM, endpoint(index, kPublisherPort))),
          subscribers_(open(SOCK_STREAM, endpoint(index, kSubscriberPort))) {
        set_option(datagrams_, SOL_SOCKET, SO_RCVBUF, kReceiveBufferBytes);
        for (std::uint32_t other = 0; other < count; ++other) {
            if (other != index) others_.push_back(endpoint(other, kDatagramPort));
        }
        for (sockaddr_in& other : others_) {
            msghdr& header = outgoing_.emplace_back().msg_hdr;
            header.msg_name = &other;
            header.msg_namelen = sizeof other;
            header.msg_iov = &datagram_part_;
            header.msg_iovlen = 1;
        }
        lines_.fill(' ');
        for (std::size_t slot = 0; slot < kBatchMax; ++slot) {
            lines_[(slot + 1) * kLineBytes - 1] = '\n';
            // A datagram is received into its line, so nothing is copied.
            line_parts_[slot] = {&lines_[slot * kLineBytes], kDatagramBytes};
            incoming_[slot].msg_hdr.msg_iov = &line_parts_[slot];
            incoming_[slot].msg_hdr.msg_iovlen = 1;
        }
    }

    void serve_ready_sockets() {
        std::array<epoll_event, 4> ready{};
        const int count = epoll_wait(epoll_, ready.data(), ready.size(), -1);
        if (count < 0 && errno == EINTR) return;
        for (int index = 0; index < checked(count, "epoll_wait"); ++index) {
            const int socket = ready[static_cast<std::size_t>(index)].data.fd;
            if (socket == datagrams_) {
                receive();
            } else if (socket == publisher_) {
                publish();
            } else if (socket == publishers_) {
                replace(publisher_, checked(accept(socket, nullptr, nullptr), "accept"));
                watch(publisher_);
                unsent_bytes_ = 0;
            } else if (socket == subscribers_) {
                replace(subscriber_, checked(accept(socket, nullptr, nullptr), "accept"));
                set_option(subscriber_, IPPROTO_TCP, TCP_NODELAY, 1);
            }
        }
    }

private:
    static void replace(int& socket, int next) {
        if (socket >= 0) close(socket);
        socket = next;
    }

    void watch(int socket) const {
        epoll_event event{.events = EPOLLIN, .data = {.fd = socket}};
        checked(epoll_ctl(epoll_, EPOLL_CTL_ADD, socket, &event), "epoll_ctl");
    }

    [[nodiscard]] int open(int type, const sockaddr_in& address) const {
        const int opened = checked(socket(AF_INET, type, 0), "socket");
        set_option(opened, SOL_SOCKET, SO_REUSEADDR, 1);
        checked(bind(opened, reinterpret_cast<const sockaddr*>(&address), sizeof address), "bind");
        if (type == SOCK_STREAM) checked(listen(opened, SOMAXCONN), "listen");
        watch(opened);
        return opened;
    }

    void receive() {
        const int count = recvmmsg(datagrams_, incoming_.data(), kBatchMax, MSG_DONTWAIT, nullptr);
        if (count < 0 && errno == EAGAIN) return;
        write_lines(static_cast<std::size_t>(checked(count, "recvmmsg")));
    }

    void publish() {
        const ssize_t got = recv(publisher_, &payloads_[unsent_bytes_],
                                 payloads_.size() - unsent_bytes_, MSG_DONTWAIT);
        if (got < 0 && errno == EAGAIN) return;
        if (got <= 0) return replace(publisher_, -1);
        unsent_bytes_ += static_cast<std::size_t>(got);
        const std::size_t count = unsent_bytes_ / kPayloadBytes;
        for (std::size_t slot = 0; slot < count; ++slot) {
            datagram_part_ = line_parts_[slot];
            std::memcpy(datagram_part_.iov_base, &payloads_[slot * kPayloadBytes], kPayloadBytes);
            checked(
                sendmmsg(datagrams_, outgoing_.data(), static_cast<unsigned>(others_.size()), 0),
                "sendmmsg");
        }
        unsent_bytes_ %= kPayloadBytes;
        std::memmove(payloads_.data(), payloads_.data() + count * kPayloadBytes, unsent_bytes_);
        write_lines(count);
    }

    /// Blocks while the subscriber is behind. Datagrams that do not fit the socket are then lost.
    void write_lines(std::size_t count) {
        if (subscriber_ < 0 || count == 0) return;
        if (send(subscriber_, lines_.data(), count * kLineBytes, MSG_NOSIGNAL) < 0) {
            replace(subscriber_, -1);
        }
    }

    int epoll_ = checked(epoll_create1(0), "epoll_create1");
    int datagrams_;
    int publishers_;
    int subscribers_;
    int publisher_ = -1;
    int subscriber_ = -1;
    std::vector<sockaddr_in> others_;
    std::vector<mmsghdr> outgoing_;
    iovec datagram_part_{};
    std::array<char, kBatchMax * kPayloadBytes> payloads_{};
    std::size_t unsent_bytes_ = 0;
    std::array<char, kBatchMax * kLineBytes> lines_{};
    std::array<iovec, kBatchMax> line_parts_{};
    std::array<mmsghdr, kBatchMax> incoming_{};
};

bool parse(std::string_view text, std::uint32_t& number) {
    const auto [end, error] = std::from_chars(text.begin(), text.end(), number);
    return error == std::errc{} && end == text.end();
}

}  // namespace

int main(int argc, char** argv) {
    std::uint32_t index = 0;
    std::uint32_t count = 0;
    if (argc != 3 || !parse(argv[1], index) || !parse(argv[2], count) || index >= count ||
        count > kMembersMax) {
        std::fprintf(stderr, "usage: floor INDEX COUNT, with INDEX < COUNT <= %u\n", kMembersMax);
        return 2;
    }
    Member member(index, count);
    while (true) member.serve_ready_sockets();
}
