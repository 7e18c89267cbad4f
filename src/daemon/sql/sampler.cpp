#include "daemon/sql/sampler.hpp"

#include <optional>
#include <utility>

#include "base/error.hpp"
#include "daemon/limits.hpp"
#include "daemon/sql/disk_gauge.hpp"
#include "runtime/host_gauges.hpp"
#include "runtime/log.hpp"
#include "runtime/process/process_output.hpp"
#include "runtime/threads.hpp"
#include "sql/snapshot.hpp"

namespace grapevine::daemon {
namespace {

Outcome<double> measure(const Sample& sample, DiskGauge& disks, Duration time_max,
                        const std::atomic<bool>& is_ending) {
    switch (sample.what) {
        case Sample::What::load:
            return runtime::load_per_processor();
        case Sample::What::memory:
            return runtime::memory_in_use();
        case Sample::What::disk:
            return disks.free_bytes(sample.path, time_max, is_ending);
        case Sample::What::exec:
            break;
    }
    const std::string text =
        GV_TRY(runtime::output_of(sample.words, time_max, kSampleOutputBytesMax, is_ending));
    // Aggregates read the record by the same function.
    if (const auto number = sql::number_of(text)) return *number;
    return refuse(Refusal::Code::invalid, "the program did not print a number",
                  "print one number and nothing else");
}

}  // namespace

/// The samples of one overlay. Lives on the thread of the sampler.
struct Sampler::Task {
    struct Item {
        Sample sample;
        SampleFilter filter;
        std::string last_error;
        std::string last_write_error;
        bool is_being_written = false;
    };
    std::string overlay;
    SampleRules rules;
    std::vector<Item> items;
    std::optional<runtime::Timer> timer;
};

/// The part that lives on the thread of the sampler.
struct Sampler::Bench {
    Bench(Sampler& owner_in, const runtime::SteadyClock& clock)
        : owner(owner_in), home(owner.home_), is_ending(owner.is_ending_), loop(clock) {}

    void set(const std::string& overlay, std::vector<Sample> samples, const SampleRules& rules) {
        if (samples.empty()) {
            tasks.erase(overlay);
            return;
        }
        Task& task = tasks[overlay];
        task.overlay = overlay;
        task.rules = rules;
        task.items.clear();
        for (Sample& sample : samples) {
            task.items.push_back({std::move(sample), SampleFilter(rules), {}});
        }
        task.timer.emplace(loop, [this, &task] { run(task); });
        task.timer->arm(loop.now());
    }

    void run(Task& task) {
        Counters counted;
        for (Task::Item& item : task.items) {
            if (is_ending) return;
            ++counted.taken;
            const auto value = measure(item.sample, disks, task.rules.timeout, is_ending);
            if (is_ending) return;
            report(task, item, item.last_error, value ? std::string() : describe(value.error()));
            if (!value) {
                ++counted.failed;
            } else if (!item.is_being_written && item.filter.passes(loop.now(), *value)) {
                item.is_being_written = true;
                write(task.overlay, item.sample.key, sample_text(*value));
            }
        }
        owner.count(task.overlay, counted);
        task.timer->arm(loop.now() + task.rules.interval);
    }

    /// Logs an error only if it differs from the last one.
    static void report(const Task& task, const Task::Item& item, std::string& last,
                       std::string error) {
        if (!error.empty() && error != last) {
            runtime::log::warn("sampler", "overlay '{}': no value for '{}': {}", task.overlay,
                               item.sample.key, error);
        }
        last = std::move(error);
    }

    void write(const std::string& overlay, const std::string& key, std::string value) {
        const auto done = owner.lifetime_.guard([this, overlay, key](const Outcome<void>& outcome) {
            owner.count(overlay, {0, outcome ? 1U : 0U, outcome ? 0U : 1U});
            loop.post(
                [this, overlay, key, error = outcome ? std::string() : describe(outcome.error())] {
                    written(overlay, key, error);
                });
        });
        home.post(owner.lifetime_.guard([this, overlay, key, value = std::move(value), done] {
            owner.write_(overlay, key, value, done);
        }));
    }

    /// `error` is empty if the value was written.
    void written(const std::string& overlay, const std::string& key, const std::string& error) {
        const auto found = tasks.find(overlay);
        if (found == tasks.end()) return;
        for (Task::Item& item : found->second.items) {
            if (item.sample.key != key) continue;
            item.is_being_written = false;
            if (error.empty()) continue;
            item.filter.forget();
            report(found->second, item, item.last_write_error, error);
        }
    }

    Sampler& owner;  ///< Waits for our thread before it ends.
    runtime::Loop& home;
    const std::atomic<bool>& is_ending;
    runtime::Loop loop;
    DiskGauge disks{runtime::free_bytes};
    std::map<std::string, Task> tasks;
};

Sampler::Sampler(runtime::Loop& home, Write write) : home_(home), write_(std::move(write)) {}

Sampler::~Sampler() {
    lifetime_.end();
    is_ending_ = true;
    if (!bench_) return;
    bench_->loop.stop();
    if (thread_.joinable()) thread_.join();
}

void Sampler::set(const std::string& overlay, std::vector<Sample> samples,
                  const SampleRules& rules) {
    if (!bench_) {
        if (samples.empty()) return;
        bench_ = std::make_unique<Bench>(*this, home_.clock());
    }
    if (!thread_.joinable()) {
        auto thread = runtime::start_thread([bench = bench_.get()] { bench->loop.run(); });
        if (thread) {
            thread_ = std::move(*thread);
        } else {
            runtime::log::error("sampler", "overlay '{}': no samples are taken: {}", overlay,
                                describe(thread.error()));
        }
    }
    bench_->loop.post([bench = bench_.get(), overlay, samples = std::move(samples),
                       rules]() mutable { bench->set(overlay, std::move(samples), rules); });
}

Sampler::Counters Sampler::counters(const std::string& overlay) const {
    const std::scoped_lock lock(counting_);
    const auto found = counters_.find(overlay);
    return found == counters_.end() ? Counters() : found->second;
}

void Sampler::count(const std::string& overlay, const Counters& more) {
    const std::scoped_lock lock(counting_);
    Counters& counters = counters_[overlay];
    counters.taken += more.taken;
    counters.written += more.written;
    counters.failed += more.failed;
}

}  // namespace grapevine::daemon
