#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "render/config.hpp"

namespace grapevine::render {

struct File {
    std::string content;
    std::uint32_t mode = 0644;
    std::optional<std::uint32_t> user_id;  ///< Absent: that of any new file.
    std::optional<std::uint32_t> group_id;
    friend bool operator==(const File&, const File&) = default;
};

/// To the daemon's HTTP API.
struct Request {
    std::string method;
    std::string path;  ///< Below the overlay, or "/v1/...".
    std::string name;  ///< A last segment of the path, not encoded.
    std::vector<std::pair<std::string, std::string>> query;
    json::value body;
    /// Names the renderer among the readers of the services that this stream follows. With it, a
    /// lookup counts as that of a caller.
    std::string renderer{};
    std::string renderer_id{};
    /// How long the daemon may delay its answer on purpose. It is added to the timeout.
    Duration wait{};
};

/// Of an event stream. The first has only a cursor.
struct Item {
    std::string kind;
    std::string cursor;
    json::value data;
};

/// A command, request or stream that is under way. Destroying it ends it. The driver calls
/// `Renderer::advance` whenever a job has news.
class Job {
public:
    virtual ~Job() = default;
    /// The output or the answer. Empty while it runs, and while a stream has items.
    virtual std::optional<Outcome<std::string>> result() = 0;
    /// Of a stream, which stalls while nobody takes its items.
    virtual std::optional<Item> next() { return std::nullopt; }
};

/// The program of --exec. Destroying it kills it.
class Process {
public:
    virtual ~Process() = default;
    /// As a shell reports it. Empty while it runs.
    virtual std::optional<int> exit_code() = 0;
    /// "SIGTERM", ...
    virtual void signal(std::string_view name) = 0;
};

/// All that the renderer does to its host. A change of a file is on the disk when its call returns.
class System {
public:
    virtual ~System() = default;

    /// Empty if there is no such file.
    virtual Outcome<std::optional<File>> read(const std::string& path) = 0;
    /// For a new file whose template has no mode.
    [[nodiscard]] virtual std::uint32_t new_file_mode() const = 0;
    /// Writes `file` beside `path`, with the extended attributes of `path`. Returns where.
    virtual Outcome<std::string> stage(const std::string& path, const File& file) = 0;
    virtual Outcome<void> rename(const std::string& staged, const std::string& path) = 0;
    virtual Outcome<void> overwrite(const std::string& path, const File& file) = 0;
    /// A missing file is no error.
    virtual Outcome<void> remove(const std::string& path) = 0;
    virtual bool is_mount_point(const std::string& path) = 0;

    /// All that was saved, by name.
    virtual Outcome<json::object> load() = 0;
    /// Completely or not at all. Null erases.
    virtual Outcome<void> save(const std::string& name, const json::value& value) = 0;

    /// Fails unless the command ends in time with code 0.
    virtual std::unique_ptr<Job> run(const Command& command) = 0;
    /// Sends the input of `command`. Fails unless the answer is 2xx within its timeout.
    virtual std::unique_ptr<Job> post(const std::string& url, const Command& command) = 0;
    virtual std::unique_ptr<Job> ask(const Request& request) = 0;
    /// Its result is always a refusal: why the stream ended.
    virtual std::unique_ptr<Job> follow(const Request& request) = 0;
    /// The same for a session with this one subscription (docs/reference/sessions.md). The first
    /// item has no kind, and is the daemon's answer.
    virtual std::unique_ptr<Job> subscribe(const json::value& wanted) = 0;
    virtual Outcome<std::unique_ptr<Process>> start(const Texts& arguments) = 0;

    virtual void inform(const std::string& line) = 0;
    virtual void warn(const std::string& line) = 0;
};

}  // namespace grapevine::render
