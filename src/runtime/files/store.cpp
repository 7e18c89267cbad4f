#include "runtime/files/store.hpp"

#include <algorithm>
#include <array>
#include <cassert>
#include <cerrno>
#include <fcntl.h>
#include <fmt/core.h>
#include <sqlite3.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "runtime/files/file_descriptor.hpp"
#include "runtime/files/files.hpp"
#include "runtime/log.hpp"
#include "runtime/system_refusal.hpp"

namespace grapevine::runtime {
namespace {

namespace fs = std::filesystem;

// Raise it when a release would misread what its successor stores.
constexpr int kSchemaVersion = 3;
// Identifies the file for `file` and for people with a hex dump: "GRPV".
constexpr int kApplicationId = 0x47525056;
constexpr int kBusyTimeoutMs = 1000;

// locking_mode before the first read, so that the index of the log is on the heap and not in a
// shared file.
constexpr const char* kReadSettings =
    "PRAGMA locking_mode=EXCLUSIVE;"
    "PRAGMA cache_size=-256;"
    "PRAGMA mmap_size=0;"
    "PRAGMA temp_store=MEMORY;";
// The log is written back every 256 pages (1 MiB) and cut to that size.
constexpr const char* kWriteSettings =
    "PRAGMA journal_mode=WAL;"
    "PRAGMA synchronous=FULL;"
    "PRAGMA wal_autocheckpoint=256;"
    "PRAGMA journal_size_limit=1048576;";

// FAST overwrites erased values only where that costs no further write.
constexpr const char* kJobSettings = "PRAGMA secure_delete=FAST;";
constexpr std::uint64_t kPageBytes = 4096;
// A file with less than 4 MiB of unused pages would soon need them again.
constexpr int kShrunkPagesMin = 1024;
// One `shrink` moves at most 8 MiB, which delays the next write by some milliseconds.
constexpr std::uint64_t kShrunkPagesMax = 2048;

// Not WITHOUT ROWID, where a row above 1,002 bytes takes a page of its own.
constexpr const char* kSchema =
    "CREATE TABLE entries(bucket TEXT NOT NULL, key TEXT NOT NULL, value BLOB NOT NULL,"
    " PRIMARY KEY(bucket, key));";

struct CloseDatabase {
    void operator()(sqlite3* database) const { sqlite3_close(database); }
};
struct FinishStatement {
    void operator()(sqlite3_stmt* statement) const { sqlite3_finalize(statement); }
};
using Database = std::unique_ptr<sqlite3, CloseDatabase>;
using Statement = std::unique_ptr<sqlite3_stmt, FinishStatement>;

// Resets a statement after its use, so that it holds no lock and no copy of a value.
struct Use {
    explicit Use(const Statement& statement_in) : statement(statement_in.get()) {}
    Use(const Use&) = delete;
    Use& operator=(const Use&) = delete;
    ~Use() {
        sqlite3_reset(statement);
        sqlite3_clear_bindings(statement);
    }

    void bind(int index, std::string_view text) const {
        sqlite3_bind_text64(statement, index, text.data() == nullptr ? "" : text.data(),
                            text.size(), SQLITE_STATIC, SQLITE_UTF8);
    }
    void bind(int index, const Bytes& bytes) const {
        // A null pointer would bind NULL; an empty value is not an absent one.
        static constexpr std::uint8_t kNothing = 0;
        sqlite3_bind_blob64(statement, index, bytes.empty() ? &kNothing : bytes.data(),
                            bytes.size(), SQLITE_STATIC);
    }
    [[nodiscard]] int step() const { return sqlite3_step(statement); }

    [[nodiscard]] Bytes blob(int column) const {
        const auto* first =
            static_cast<const std::uint8_t*>(sqlite3_column_blob(statement, column));
        return {first, first + sqlite3_column_bytes(statement, column)};
    }
    [[nodiscard]] std::string text(int column) const {
        const unsigned char* first = sqlite3_column_text(statement, column);
        return {reinterpret_cast<const char*>(first),
                static_cast<std::size_t>(sqlite3_column_bytes(statement, column))};
    }

    sqlite3_stmt* statement;
};

fs::path log_of(const fs::path& file) {
    return file.string() + "-wal";
}

/// A database is made under this name, and renamed when it is complete.
fs::path draft_of(const fs::path& file) {
    return file.string() + ".new";
}

Refusal refuse_damaged(const fs::path& file, std::string_view reason) {
    return {Refusal::Code::internal,
            fmt::format("the state in {} is damaged: {}", file.string(), reason),
            fmt::format("restore it from a copy, or move the file away, and {} if it exists, to "
                        "start as a new member",
                        log_of(file).filename().string()),
            ""};
}

/// After a failed commit only the file of the log knows what the system answered.
int system_error_of(sqlite3* database, int code) {
    int number = sqlite3_system_errno(database);
    if (number != 0 || code != SQLITE_IOERR) return number;
    sqlite3_file* journal = nullptr;
    sqlite3_file_control(database, "main", SQLITE_FCNTL_JOURNAL_POINTER, &journal);
    if (journal != nullptr && journal->pMethods != nullptr) {
        journal->pMethods->xFileControl(journal, SQLITE_FCNTL_LAST_ERRNO, &number);
    }
    return number;
}

// The error of SQLite for people.
Refusal refuse(sqlite3* database, const fs::path& file) {
    const int code = sqlite3_errcode(database) & 0xff;
    const int error_number = system_error_of(database, code);
    const bool is_disk_full = error_number == ENOSPC || error_number == EDQUOT;
    if (code == SQLITE_FULL || (code == SQLITE_IOERR && is_disk_full)) {
        return {Refusal::Code::unavailable,
                fmt::format("the disk that holds {} is full", file.string()),
                "free some space; no restart is needed", ""};
    }
    if (code == SQLITE_CORRUPT || code == SQLITE_NOTADB) {
        return refuse_damaged(file, sqlite3_errmsg(database));
    }
    if (code == SQLITE_BUSY) {
        return {Refusal::Code::conflict,
                fmt::format("{} is locked by another program", file.string()),
                "close what reads it (an sqlite3 shell, a backup) and try again", ""};
    }
    if (error_number != 0) {
        return system_refusal(fmt::format("cannot use {}", file.string()), error_number);
    }
    if (code == SQLITE_READONLY || code == SQLITE_CANTOPEN || code == SQLITE_PERM) {
        return {Refusal::Code::forbidden,
                fmt::format("cannot use {}: {}", file.string(), sqlite3_errmsg(database)),
                "check the owner and the mode, and as which user this runs", ""};
    }
    return {Refusal::Code::internal,
            fmt::format("cannot use {}: {}", file.string(), sqlite3_errmsg(database)), "", ""};
}

Outcome<FileDescriptor> lock_folder(const fs::path& folder) {
    const fs::path path = folder / "lock";
    FileDescriptor file(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    if (!file.is_open()) {
        return std::unexpected(system_refusal(
            fmt::format("cannot write to the state folder {}", folder.string()), errno));
    }
    if (::flock(file.value(), LOCK_EX | LOCK_NB) != 0) {
        if (errno != EWOULDBLOCK) {
            return std::unexpected(
                system_refusal(fmt::format("cannot lock {}", path.string()), errno));
        }
        std::array<char, 16> owner{};
        const ssize_t count = ::pread(file.value(), owner.data(), owner.size(), 0);
        const std::string_view pid(owner.data(),
                                   static_cast<std::size_t>(std::max<ssize_t>(count, 0)));
        return refuse(Refusal::Code::conflict,
                      fmt::format("the state folder {} is in use by another process ({})",
                                  folder.string(), pid.empty() ? "unknown" : pid),
                      "give this one a folder of its own, or stop the other");
    }
    // Only for the message above. If it cannot be written, the lock still works.
    const std::string pid = std::to_string(::getpid());
    if (::ftruncate(file.value(), 0) == 0) {
        static_cast<void>(::pwrite(file.value(), pid.data(), pid.size(), 0));
    }
    return file;
}

// SQLite would make the file readable for all users; the log gets the same mode.
Outcome<void> make_private_file(const fs::path& file) {
    const FileDescriptor made(::open(file.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    if (made.is_open()) return {};
    return std::unexpected(
        system_refusal(fmt::format("cannot use the state in {}", file.string()), errno));
}

/// Copies and archives often lose the modes. The folder is only reported: it may have other uses,
/// and the users of the API's socket must be able to enter it.
void close_to_others(const fs::path& folder, const fs::path& file) {
    struct stat status{};
    for (const fs::path& path : {file, log_of(file)}) {
        if (::stat(path.c_str(), &status) != 0 || (status.st_mode & 0077U) == 0) continue;
        const bool is_closed = ::chmod(path.c_str(), status.st_mode & 0700U) == 0;
        log::warn("store", "{} holds keys and was open to other users; {}", path.string(),
                  is_closed ? "it is closed now" : "close it with chmod 600");
    }
    if (::stat(folder.c_str(), &status) != 0 || (status.st_mode & 0066U) == 0) return;
    log::warn("store", "the state folder is open to other users; close it with: chmod go-rw {}",
              folder.string());
}

/// Decides without SQLite, which takes an empty file for a new database and deletes its log.
Outcome<bool> is_first_start(const fs::path& file) {
    struct stat status{};
    if (::stat(file.c_str(), &status) == 0) {
        // SQLite counts a file of one byte as empty too.
        if (status.st_size > 1) return false;
        return std::unexpected(refuse_damaged(file, "the file is empty"));
    }
    if (errno != ENOENT) {
        return std::unexpected(system_refusal(fmt::format("cannot use {}", file.string()), errno));
    }
    if (::lstat(file.c_str(), &status) == 0) {
        return std::unexpected(refuse_damaged(file, "it is a link to a file that is missing"));
    }
    if (::stat(log_of(file).c_str(), &status) != 0 || status.st_size == 0) return true;
    return std::unexpected(refuse_damaged(file, "the file is missing, but its log exists"));
}

/// Gives the draft of `file` the name `target`.
Outcome<void> install_draft(const fs::path& file, const fs::path& target) {
    // The log of the old file must be gone from the disk first, or it is applied to the new one.
    GV_TRY_VOID(sync_path(file.parent_path()));
    if (::rename(draft_of(file).c_str(), target.c_str()) == 0) return sync_path(file.parent_path());
    return std::unexpected(system_refusal(fmt::format("cannot write {}", target.string()), errno));
}

}  // namespace

struct Store::State {
    Outcome<void> run(const char* sql) {
        if (sqlite3_exec(database.get(), sql, nullptr, nullptr, nullptr) == SQLITE_OK) return {};
        return std::unexpected(refuse(database.get(), file));
    }

    Outcome<Statement> prepare(std::string_view sql) {
        sqlite3_stmt* made = nullptr;
        if (sqlite3_prepare_v3(database.get(), sql.data(), static_cast<int>(sql.size()),
                               SQLITE_PREPARE_PERSISTENT, &made, nullptr) != SQLITE_OK) {
            return std::unexpected(refuse(database.get(), file));
        }
        return Statement(made);
    }

    Outcome<void> connect() {
        sqlite3* opened = nullptr;
        const int code = sqlite3_open_v2(file.c_str(), &opened,
                                         SQLITE_OPEN_READWRITE | SQLITE_OPEN_NOMUTEX, nullptr);
        database.reset(opened);
        if (code != SQLITE_OK) return std::unexpected(refuse(opened, file));
        // Saves 48 KiB of small blocks per connection that our few statements do not need.
        sqlite3_db_config(opened, SQLITE_DBCONFIG_LOOKASIDE, nullptr, 0, 0);
        sqlite3_busy_timeout(opened, kBusyTimeoutMs);
        // Until the file has been checked, closing must not change it.
        sqlite3_db_config(opened, SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 1, nullptr);
        return run(kReadSettings);
    }

    Outcome<void> open_checked() {
        GV_TRY_VOID(make_private_file(file));
        GV_TRY_VOID(connect());
        GV_TRY_VOID(check_integrity());
        GV_TRY_VOID(check_schema());
        sqlite3_db_config(database.get(), SQLITE_DBCONFIG_NO_CKPT_ON_CLOSE, 0, nullptr);
        if (kind == Kind::jobs) GV_TRY_VOID(run(kJobSettings));
        return run(kWriteSettings);
    }

    /// Makes our file, with the schema of `source`, and its entries if it is open.
    Outcome<void> create_from(State& source) {
        GV_TRY_VOID(make_private_file(file));
        GV_TRY_VOID(connect());
        if (source.kind == Kind::jobs) {
            GV_TRY_VOID(
                run(fmt::format("PRAGMA page_size={}; PRAGMA auto_vacuum=INCREMENTAL", kPageBytes)
                        .c_str()));
        }
        GV_TRY_VOID(run(fmt::format("PRAGMA journal_mode=OFF; BEGIN; {} PRAGMA user_version={};"
                                    "PRAGMA application_id={};",
                                    kSchema, source.version, kApplicationId)
                            .c_str()));
        if (source.database) GV_TRY_VOID(copy_entries(source));
        GV_TRY_VOID(run("COMMIT; PRAGMA journal_mode=WAL"));
        database.reset();
        // Root may have been started on the folder of the service's user.
        struct stat old{};
        if (::geteuid() == 0 && ::stat(source.file.c_str(), &old) == 0 &&
            ::chown(file.c_str(), old.st_uid, old.st_gid) != 0) {
            return std::unexpected(system_refusal("cannot keep the owner of the state", errno));
        }
        return sync_path(file);
    }

    Outcome<void> copy_entries(State& source) {
        const Statement all = GV_TRY(source.prepare("SELECT bucket, key, value FROM entries"));
        const Statement insert = GV_TRY(prepare("INSERT INTO entries VALUES(?1, ?2, ?3)"));
        for (int code = 0; (code = sqlite3_step(all.get())) != SQLITE_DONE;) {
            if (code != SQLITE_ROW) {
                return std::unexpected(refuse(source.database.get(), source.file));
            }
            const Use use(insert);
            for (int column = 0; column < 3; ++column) {
                sqlite3_bind_value(use.statement, column + 1,
                                   sqlite3_column_value(all.get(), column));
            }
            if (use.step() != SQLITE_DONE) return std::unexpected(refuse(database.get(), file));
        }
        return {};
    }

    Outcome<void> write_draft() {
        State draft;
        draft.file = draft_of(file);
        ::unlink(draft.file.c_str());  // Of a start that was interrupted.
        auto written = draft.create_from(*this);
        if (!written) ::unlink(draft.file.c_str());
        return written;
    }

    /// The table of state folder 1 is WITHOUT ROWID. Only a new file gives its space back.
    Outcome<void> convert_first_layout() {
        const int old_tables =
            GV_TRY(read_number("SELECT count(*) FROM sqlite_master WHERE name='entries' AND sql "
                               "LIKE '%WITHOUT ROWID'"));
        if (old_tables == 0) return {};
        GV_TRY_VOID(run("PRAGMA wal_checkpoint(TRUNCATE)"));
        GV_TRY_VOID(write_draft());
        for (Statement* each : {&get, &list, &overwrite, &put, &erase, &erase_range, &clear})
            each->reset();
        database.reset();
        GV_TRY_VOID(install_draft(file, file));
        GV_TRY_VOID(open_checked());
        current = Durability::flush;
        return prepare_statements();
    }

    Outcome<void> migrate(std::span<const StoreWrite> writes, const fs::path& copy) {
        GV_TRY_VOID(write_draft());
        GV_TRY_VOID(install_draft(file, copy));
        GV_TRY_VOID(convert_first_layout());
        GV_TRY_VOID(choose(Durability::flush));
        GV_TRY_VOID(run("BEGIN IMMEDIATE"));
        for (const StoreWrite& change : writes) GV_TRY_VOID(write(change));
        GV_TRY_VOID(run(fmt::format("PRAGMA user_version={}; COMMIT", kSchemaVersion).c_str()));
        version = kSchemaVersion;
        return {};
    }

    Outcome<int> read_number(std::string_view sql) {
        const Statement statement = GV_TRY(prepare(sql));
        const Use use(statement);
        if (use.step() != SQLITE_ROW) return std::unexpected(refuse(database.get(), file));
        return sqlite3_column_int(use.statement, 0);
    }

    Outcome<void> check_integrity() {
        const Statement statement = GV_TRY(prepare("PRAGMA quick_check(1)"));
        const Use use(statement);
        if (use.step() != SQLITE_ROW) return std::unexpected(refuse(database.get(), file));
        const std::string verdict = use.text(0);
        if (verdict == "ok") return {};
        return std::unexpected(refuse_damaged(file, verdict));
    }

    Outcome<void> check_schema() {
        version = GV_TRY(read_number("PRAGMA user_version"));
        if (version > kSchemaVersion) {
            return refuse(
                Refusal::Code::conflict,
                fmt::format(
                    "{} was written by a newer version (schema {}; this version supports {})",
                    file.string(), version, kSchemaVersion),
                fmt::format("run that version or a later one; to go back, restore {}.before-{} as "
                            "the guide to upgrades says",
                            file.filename().string(), kSchemaVersion + 1));
        }
        const int tables =
            GV_TRY(read_number("SELECT count(*) FROM sqlite_master WHERE name='entries'"));
        if (version > 0 && tables == 1) return {};
        return std::unexpected(refuse_damaged(file, "it does not have the tables of Grapevine"));
    }

    Outcome<void> prepare_statements() {
        get = GV_TRY(prepare("SELECT value FROM entries WHERE bucket=?1 AND key=?2"));
        list =
            GV_TRY(prepare("SELECT key, value FROM entries WHERE bucket=?1 AND key>=?2"
                           " AND key<=?4 ORDER BY key LIMIT ?3"));
        // A value of the same size changes one page. Any other gets a new row, because SQLite joins
        // pages when rows are deleted, but not when they shrink.
        overwrite =
            GV_TRY(prepare("UPDATE entries SET value=?3"
                           " WHERE bucket=?1 AND key=?2 AND length(value)=length(?3)"));
        put = GV_TRY(prepare("REPLACE INTO entries VALUES(?1, ?2, ?3)"));
        erase = GV_TRY(prepare("DELETE FROM entries WHERE bucket=?1 AND key=?2"));
        erase_range =
            GV_TRY(prepare("DELETE FROM entries WHERE bucket=?1 AND key IN (SELECT key FROM entries"
                           " WHERE bucket=?1 AND key BETWEEN ?2 AND ?3 LIMIT ?4)"));
        clear = GV_TRY(prepare("DELETE FROM entries WHERE bucket=?1"));
        return {};
    }

    Outcome<void> choose(Durability durability) {
        if (durability == current) return {};
        GV_TRY_VOID(run(durability == Durability::flush ? "PRAGMA synchronous=FULL"
                                                        : "PRAGMA synchronous=NORMAL"));
        current = durability;
        return {};
    }

    Outcome<void> write(const StoreWrite& change) {
        if (!change.value) return write_with(change.key.empty() ? clear : erase, change);
        GV_TRY_VOID(write_with(overwrite, change));
        if (sqlite3_changes(database.get()) > 0) return {};
        return write_with(put, change);
    }

    Outcome<void> write_with(const Statement& statement, const StoreWrite& change) {
        const Use use(statement);
        use.bind(1, change.bucket);
        if (statement != clear) use.bind(2, change.key);
        if (change.value) use.bind(3, *change.value);
        if (use.step() == SQLITE_DONE) return {};
        return std::unexpected(refuse(database.get(), file));
    }

    Outcome<void> write_all(std::span<const StoreWrite> writes) {
        GV_TRY_VOID(run("BEGIN IMMEDIATE"));
        for (const StoreWrite& change : writes) GV_TRY_VOID(write(change));
        return run("COMMIT");
    }

    /// Pages that this connection has written to the log.
    int pages_written() {
        int count = 0;
        int highest = 0;
        sqlite3_db_status(database.get(), SQLITE_DBSTATUS_CACHE_WRITE, &count, &highest, 0);
        return count;
    }

    Outcome<void> sync_log() {
        sqlite3_file* log = nullptr;
        sqlite3_file_control(database.get(), "main", SQLITE_FCNTL_JOURNAL_POINTER, &log);
        if (log == nullptr || log->pMethods == nullptr) return {};
        if (log->pMethods->xSync(log, SQLITE_SYNC_NORMAL) == SQLITE_OK) return {};
        return std::unexpected(
            system_refusal(fmt::format("cannot write {}", file.string()), errno));
    }

    /// Moved pages go through the log. So a step uses only a part of the disk's free space, and
    /// even a full disk has room for a small one in the log's present file.
    Outcome<void> release_pages() {
        constexpr std::uint64_t kFewPages = 16;
        std::error_code error;
        const std::uint64_t room = fs::space(file, error).available / kPageBytes / 4;
        if (error)
            return std::unexpected(system_refusal("cannot find the free space", error.value()));
        return run(fmt::format("PRAGMA wal_checkpoint; PRAGMA incremental_vacuum({});"
                               "PRAGMA wal_checkpoint(TRUNCATE)",
                               std::clamp(room, kFewPages, kShrunkPagesMax))
                       .c_str());
    }

    // Some errors have already rolled back.
    void roll_back() {
        if (sqlite3_get_autocommit(database.get()) == 0) static_cast<void>(run("ROLLBACK"));
    }

    // The lock is released last, after the database is closed.
    fs::path file;
    FileDescriptor lock;
    Database database;
    Statement get;
    Statement list;
    Statement overwrite;
    Statement put;
    Statement erase;
    Statement erase_range;
    Statement clear;
    Kind kind = Kind::state;
    int version = kSchemaVersion;
    Durability current = Durability::flush;
    /// The log may have lazy writes, also of an earlier process, that are not on the disk.
    bool has_unsynced = true;
};

Outcome<Store> Store::open(const fs::path& folder, Kind kind) {
    GV_TRY_VOID(make_private_directory(folder));
    auto state = std::make_unique<State>();
    state->kind = kind;
    state->file = folder / (kind == Kind::state ? "state.db" : "jobs.db");
    state->lock = GV_TRY(lock_folder(folder));
    if (GV_TRY(is_first_start(state->file))) {
        GV_TRY_VOID(state->write_draft());
        GV_TRY_VOID(install_draft(state->file, state->file));
    }
    // A conversion must replace the file, not a link to it.
    if (std::error_code failure; fs::is_symlink(state->file, failure)) {
        state->file = folder / fs::read_symlink(state->file, failure);
    }
    close_to_others(folder, state->file);
    GV_TRY_VOID(state->open_checked());
    GV_TRY_VOID(state->prepare_statements());
    return Store(std::move(state));
}

Store::Store(std::unique_ptr<State> state) : state_(std::move(state)) {}
Store::Store(Store&&) noexcept = default;
Store& Store::operator=(Store&&) noexcept = default;
Store::~Store() = default;

Outcome<std::optional<Bytes>> Store::get(std::string_view bucket, std::string_view key) const {
    const Use use(state_->get);
    use.bind(1, bucket);
    use.bind(2, key);
    const int code = use.step();
    if (code == SQLITE_ROW) return use.blob(0);
    if (code == SQLITE_DONE) return std::optional<Bytes>();
    return std::unexpected(refuse(state_->database.get(), state_->file));
}

Outcome<std::vector<StoreEntry>> Store::list(std::string_view bucket, std::string_view from,
                                             std::size_t count_max, std::string_view to) const {
    const Use use(state_->list);
    use.bind(1, bucket);
    use.bind(2, from);
    sqlite3_bind_int64(use.statement, 3, static_cast<std::int64_t>(count_max));
    // SQLite sorts a blob after every text.
    const Bytes no_end;
    to.empty() ? use.bind(4, no_end) : use.bind(4, to);
    std::vector<StoreEntry> entries;
    for (;;) {
        const int code = use.step();
        if (code == SQLITE_DONE) return entries;
        if (code != SQLITE_ROW) {
            return std::unexpected(refuse(state_->database.get(), state_->file));
        }
        entries.push_back({use.text(0), use.blob(1)});
    }
}

Outcome<std::vector<std::string>> Store::buckets() const {
    const Statement statement =
        GV_TRY(state_->prepare("SELECT DISTINCT bucket FROM entries ORDER BY bucket"));
    const Use use(statement);
    std::vector<std::string> names;
    for (int code = 0; (code = use.step()) != SQLITE_DONE;) {
        if (code != SQLITE_ROW)
            return std::unexpected(refuse(state_->database.get(), state_->file));
        names.push_back(use.text(0));
    }
    return names;
}

bool Store::is_current() const {
    return state_->version == kSchemaVersion;
}

int Store::schema() const {
    return state_->version;
}

Outcome<void> Store::erase(std::string_view bucket, std::string_view first, std::string_view last) {
    // Each row changes about one page, so a transaction fits the log as it is.
    constexpr int kRows = 64;
    GV_TRY_VOID(state_->choose(Durability::lazy));
    state_->has_unsynced = true;
    do {
        const Use use(state_->erase_range);
        use.bind(1, bucket);
        use.bind(2, first);
        use.bind(3, last);
        sqlite3_bind_int(use.statement, 4, kRows);
        if (use.step() != SQLITE_DONE)
            return std::unexpected(refuse(state_->database.get(), state_->file));
    } while (sqlite3_changes(state_->database.get()) == kRows);
    return {};
}

Outcome<std::uint64_t> Store::unused_bytes() const {
    return kPageBytes *
           static_cast<std::uint64_t>(GV_TRY(state_->read_number("PRAGMA freelist_count")));
}

Outcome<void> Store::shrink() {
    const int unused = GV_TRY(state_->read_number("PRAGMA freelist_count"));
    if (unused < kShrunkPagesMin || 2 * unused < GV_TRY(state_->read_number("PRAGMA page_count")))
        return {};
    return state_->release_pages();
}

Outcome<void> Store::scrub() {
    do {
        GV_TRY_VOID(state_->release_pages());
    } while (GV_TRY(state_->read_number("PRAGMA freelist_count")) > 0);
    return {};
}

Outcome<void> Store::migrate(std::span<const StoreWrite> writes) {
    assert(!is_current());
    const std::string file = state_->file.string();
    const std::string copy = fmt::format("{}.before-{}", file, kSchemaVersion);
    if (const auto migrated = state_->migrate(writes, copy); !migrated) {
        return refuse(migrated.error().code,
                      fmt::format("{} must be copied and migrated for this version, but {}", file,
                                  migrated.error().message),
                      "nothing is lost; let the daemon write a copy of that size there, and start "
                      "it again");
    }
    log::info("store",
              "{} was migrated; {} is the way back, and holds keys, so delete it when you no "
              "longer need it",
              file, copy);
    return {};
}

Outcome<void> Store::apply(std::span<const StoreWrite> writes, Durability durability) {
    GV_TRY_VOID(state_->choose(durability));
    const int pages_before = state_->pages_written();
    if (!writes.empty()) {
        const auto written = state_->write_all(writes);
        if (!written) state_->roll_back();
        assert(sqlite3_get_autocommit(state_->database.get()) != 0);
        GV_TRY_VOID(written);
    }
    const bool has_changed = state_->pages_written() != pages_before;
    if (durability == Durability::lazy) {
        state_->has_unsynced |= has_changed;
        return {};
    }
    // SQLite does not sync a commit that changes nothing, and a lazy write may have made this very
    // change before.
    if (!has_changed && state_->has_unsynced) GV_TRY_VOID(state_->sync_log());
    state_->has_unsynced = false;
    return {};
}

}  // namespace grapevine::runtime
