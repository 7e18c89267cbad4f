#pragma once

#include <atomic>
#include <cstring>
#include <fcntl.h>
#include <filesystem>
#include <sys/stat.h>
#include <unistd.h>

#include "requester.hpp"
#include "wire.hpp"

namespace grapevine::detail {

/// The file in which a new client finds the last list of a lookup while its daemon is away.
///
/// The rules are in clients/conformance/README.md. Failures throw. It has no lock.
class SavedList {
public:
    /// `wanted` has the name and the sorted tags. The options must outlive it.
    SavedList(const Options& options, std::string wanted)
        : options_(options), wanted_(std::move(wanted)) {}

    /// Applies an item of the daemon, and writes or deletes the file.
    void save(Json item) {
        touch_at = Clock::time_point::max();
        if (folder_.empty()) return;
        if (item["is_whole"].flag()) instances_.clear();
        for (const std::string& key : item["removed"].texts()) instances_.erase(key);
        for (const Json each : item["changed"].list()) remember(each);
        instances_.empty() ? erase() : write();
        if (has_folder()) std::filesystem::remove(wait_mark_path());
    }

    /// Returns the list as an item of the daemon, or null if there is no recent one.
    json::value load() {
        if (!has_folder()) return {};
        const Path file = path();
        if (!std::filesystem::exists(file) || is_old(file)) return {};
        if (std::filesystem::file_size(file) > kBytesMax)
            throw Error(file.string() + " is too large");
        boost::system::error_code error;
        const json::value saved = json::parse(read_file(file, kBytesMax).value_or(""), error);
        const std::vector<Json> all = Json(saved)["instances"].list();
        if (all.empty() || !std::ranges::all_of(all, is_instance)) {
            throw Error(file.string() + " is damaged");
        }
        for (const Json each : all) remember(each);
        return {{"is_whole", true}, {"changed", saved.at("instances")}};
    }

    /// Keeps the file of a list that is in use from becoming too old. Call it from `touch_at` on.
    void touch() {
        if (instances_.empty()) return;
        touch_at = after(kTouchInterval);
        if (!has_folder() || utimensat(AT_FDCWD, path().c_str(), nullptr, 0) != 0) write();
    }

    /// Says that a process has followed the list until the daemon went.
    void mark_followed() const {
        if (!instances_.empty() && has_folder()) create_mark(mark_path(), O_TRUNC);
    }

    /// Says that a process has begun the full wait for a restart. An earlier mark keeps its time.
    void mark_waited() const {
        if (has_folder()) create_mark(wait_mark_path(), O_APPEND);
    }

    /// The age of that mark, or 0 without one.
    Clock::duration time_waited() const {
        std::error_code missing;
        const auto marked = std::filesystem::last_write_time(wait_mark_path(), missing);
        if (missing) return {};
        return std::chrono::floor<Duration>(decltype(marked)::clock::now() - marked);
    }

    /// Whether there is a list that may have missed changes.
    bool is_unfollowed() const {
        if (!has_folder() || !std::filesystem::exists(path()) || is_old(path())) return false;
        return !std::filesystem::exists(mark_path()) || is_old(mark_path(), kMarkAgeMax);
    }

    void erase() {
        touch_at = Clock::time_point::max();
        instances_.clear();
        if (has_folder()) std::filesystem::remove(path());
    }

    Clock::time_point touch_at = Clock::time_point::min();

private:
    using Path = std::filesystem::path;

    static constexpr std::size_t kBytesMax = 16 << 20, kHashDigits = 32;
    static constexpr const char* kDigits = "0123456789abcdef";
    static constexpr std::chrono::minutes kAgeMax{60}, kTouchInterval{1};
    static constexpr std::chrono::seconds kMarkAgeMax{5};

    static Path find_folder() {
        std::string given = variable("GRAPEVINE_LISTS");
        while (given.size() > 1 && given.ends_with('/')) given.pop_back();  // It would hide a link.
        if (!given.empty()) return given == "off" ? "" : given;
        if (access("/dev/shm", F_OK) != 0) return {};
        return "/dev/shm/grapevine-lists-" + std::to_string(geteuid());
    }
    static bool is_instance(Json it) {
        return !it["id"].text().empty() && !it["address"].text().empty() && it["port"] &&
               it["weight"].number() > 0;
    }
    static bool is_old(const Path& file, std::chrono::seconds age_max = kAgeMax) {
        struct stat status{};
        return lstat(file.c_str(), &status) == 0 &&
               std::chrono::seconds(time(nullptr) - status.st_mtime) >= age_max;
    }
    [[noreturn]] static void throw_errno(const std::string& path) {
        throw std::system_error(errno, std::generic_category(), path);
    }
    static void create_mark(const std::string& mark, int flag) {
        const int descriptor = open(mark.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC | flag, 0600);
        if (descriptor < 0 || close(descriptor) != 0) throw_errno(mark);
    }
    /// FNV-1a with 128 bits, whose prime is 2^88 + 0x13b.
    static std::string hash(const std::string& text) {
        std::uint64_t high = 0x6c62272e07bb0142, low = 0x62b821756295c58d;
        for (const unsigned char each : text) {
            low ^= each;
            const std::uint64_t carry = (low >> 32) * 0x13b + ((low & 0xffffffff) * 0x13b >> 32);
            high = high * 0x13b + (low << 24) + (carry >> 32);
            low *= 0x13b;
        }
        std::string digits;
        for (const std::uint64_t half : {high, low}) {
            for (int at = 60; at >= 0; at -= 4) digits += kDigits[half >> at & 15];
        }
        return digits;
    }

    void remember(Json it) {
        instances_[it["host_id"].text() + "/" + it["id"].text()] = json::serialize(*it.value);
    }

    /// Throws if another user could have written into the folder, or could read it.
    bool has_folder() const {
        struct stat status{};
        if (folder_.empty()) return false;
        if (lstat(folder_.c_str(), &status) != 0) {
            if (errno != ENOENT) throw_errno(folder_);
            return false;
        }
        if (S_ISDIR(status.st_mode) && status.st_uid == geteuid() && (status.st_mode & 077) == 0) {
            return true;
        }
        throw Error(folder_.string() + " must be a folder of this user with the mode 700");
    }

    /// It reads the token each time, because the token can be replaced.
    Path path() const {
        const Options& o = options_;
        const bool is_in_file = o.token.empty() && !o.token_file.empty();
        const std::string token = is_in_file ? read_token(o.token_file) : o.token;
        const Strings facts{"cpp", o.url, o.state, o.overlay, token, wanted_};
        return folder_ / (hash(json::serialize(to_json(facts))) + ".json");
    }

    std::string mark_path() const { return path().string() + ".followed"; }
    std::string wait_mark_path() const { return path().string() + ".waited"; }

    void write() {
        touch_at = after(kTouchInterval);
        if (mkdir(folder_.c_str(), 0700) != 0 && errno != EEXIST) throw_errno(folder_);
        if (!has_folder()) throw Error(folder_.string() + " was deleted");
        std::string text = R"({"instances":[)";
        for (const auto& each : instances_) text += each.second + ",";
        text.replace(text.size() - 1, 1, "]}");
        const std::string file = path();
        std::filesystem::remove(file);  // A write can fail, and must not leave the old list behind.
        std::string draft = file + ".XXXXXX";
        const int descriptor = mkostemp(draft.data(), O_CLOEXEC);  // It has the mode 600.
        if (descriptor < 0) throw_errno(draft);
        errno = ENOSPC;  // A short write sets no error.
        const bool is_whole = ::write(descriptor, text.data(), text.size()) == std::ssize(text);
        if (close(descriptor) != 0 || !is_whole || rename(draft.c_str(), file.c_str()) != 0) {
            const int error = errno;
            std::filesystem::remove(draft);
            throw std::system_error(error, std::generic_category(), file);
        }
        static std::atomic<pid_t> swept_by = 0;
        if (swept_by.exchange(getpid()) != getpid()) sweep();
    }

    /// The sweep deletes only lists: saved keys do not expire, and the folder may have other uses.
    void sweep() const {
        for (const auto& each : std::filesystem::directory_iterator(folder_)) {
            const std::string name = each.path().filename();
            const std::size_t digits = strspn(name.c_str(), kDigits);
            const bool is_list = digits >= kHashDigits && name.find(".json") == digits;
            if (is_list && is_old(each)) std::filesystem::remove(each);
        }
    }

    const Options& options_;
    const std::string wanted_;
    const Path folder_ = find_folder();  ///< Empty if nothing is saved.
    StringMap instances_;                ///< The daemon's JSON, by HOST_ID/ID.
};

}  // namespace grapevine::detail
