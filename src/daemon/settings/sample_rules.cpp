#include "daemon/settings/sample_rules.hpp"

#include <algorithm>
#include <cmath>
#include <fmt/core.h>

#include "base/error.hpp"
#include "base/limits.hpp"
#include "control/limits.hpp"
#include "daemon/limits.hpp"

namespace grapevine::daemon {
namespace {

constexpr std::string_view kShape =
    "write KEY=load, KEY=memory, KEY=disk:/PATH or KEY=exec:PROGRAM ARGUMENTS";

Outcome<std::vector<std::string>> words_of(std::string_view line) {
    std::vector<std::string> words;
    std::string word;
    bool has_word = false;
    bool is_quoted = false;
    for (const char c : line) {
        if (c == '"') {
            is_quoted = !is_quoted;
            has_word = true;
        } else if (c == ' ' && !is_quoted) {
            if (has_word) words.push_back(std::move(word));
            word.clear();
            has_word = false;
        } else {
            word += c;
            has_word = true;
        }
    }
    if (is_quoted)
        return refuse(Refusal::Code::invalid, "a quote does not end", "close it with \"",
                      "samples");
    if (has_word) words.push_back(std::move(word));
    return words;
}

}  // namespace

Outcome<Sample> parse_sample(std::string_view text) {
    if (text.size() > kSampleTextBytesMax) {
        return refuse(
            Refusal::Code::invalid, fmt::format("a sample of {} bytes is too long", text.size()),
            fmt::format("at most {}; put it into a script", kSampleTextBytesMax), "samples");
    }
    const std::size_t equals = text.find('=');
    if (equals == std::string_view::npos || equals == 0) {
        return refuse(Refusal::Code::invalid, fmt::format("'{}' is not KEY=WHAT", text),
                      std::string(kShape), "samples");
    }
    Sample sample;
    sample.key = text.substr(0, equals);
    const bool has_control = std::ranges::any_of(
        sample.key, [](char c) { return static_cast<unsigned char>(c) < 0x20 || c == 0x7F; });
    if (sample.key.size() > kRecordKeyBytesMax || has_control) {
        return refuse(
            Refusal::Code::invalid, "the key of a sample is not a valid key of a record",
            fmt::format("use at most {} letters, digits and the like", kRecordKeyBytesMax),
            "samples");
    }
    const std::string_view what = text.substr(equals + 1);
    if (what == "load") {
        sample.what = Sample::What::load;
    } else if (what == "memory") {
        sample.what = Sample::What::memory;
    } else if (what.starts_with("disk:")) {
        sample.what = Sample::What::disk;
        sample.path = what.substr(5);
        if (!sample.path.starts_with('/')) {
            return refuse(Refusal::Code::invalid,
                          fmt::format("'{}' is not an absolute path", sample.path),
                          "write it as KEY=disk:/var", "samples");
        }
    } else if (what.starts_with("exec:")) {
        sample.what = Sample::What::exec;
        sample.words = GV_TRY(words_of(what.substr(5)));
        if (sample.words.empty() || sample.words.front().empty()) {
            return refuse(Refusal::Code::invalid, "no program is named", std::string(kShape),
                          "samples");
        }
        if (sample.words.size() > kSampleArgumentsMax) {
            return refuse(Refusal::Code::invalid,
                          fmt::format("a command of {} words is too long", sample.words.size()),
                          fmt::format("at most {}; put it into a script", kSampleArgumentsMax),
                          "samples");
        }
    } else {
        return refuse(Refusal::Code::invalid, fmt::format("'{}' cannot be sampled", what),
                      std::string(kShape), "samples");
    }
    return sample;
}

Outcome<std::vector<Sample>> parse_samples(const std::vector<std::string>& texts) {
    if (texts.size() > kSamplesMax) {
        return refuse(Refusal::Code::over_limit,
                      fmt::format("{} samples are too many", texts.size()),
                      fmt::format("give at most {}", kSamplesMax), "samples");
    }
    std::vector<Sample> samples;
    for (const std::string& text : texts) {
        samples.push_back(GV_TRY(parse_sample(text)));
        const auto same = std::ranges::count(samples, samples.back().key, &Sample::key);
        if (same > 1) {
            return refuse(Refusal::Code::invalid,
                          fmt::format("the key '{}' is sampled twice", samples.back().key),
                          "give each sample a key of its own", "samples");
        }
    }
    return samples;
}

SampleRules SampleRules::of(const control::OverlaySpec& spec) {
    SampleRules rules;
    const auto set = [](Duration& to, const std::optional<std::int64_t>& milliseconds) {
        if (milliseconds) to = std::chrono::milliseconds(*milliseconds);
    };
    set(rules.interval, spec.sample_interval_ms);
    set(rules.refresh, spec.sample_refresh_ms);
    set(rules.timeout, spec.sample_timeout_ms);
    if (spec.sample_change_percent) {
        rules.change = static_cast<double>(*spec.sample_change_percent) / 100;
    }
    return rules;
}

bool SampleFilter::passes(Instant now, double value) {
    if (written_ && now - written_->at < rules_.refresh) {
        const double change = std::abs(value - written_->value);
        // Equal values are not written again, even if the share is 0.
        if (change <= rules_.change * std::abs(written_->value)) return false;
    }
    written_ = Written{value, now};
    return true;
}

std::string sample_text(double value) {
    if (std::trunc(value) == value && std::abs(value) < 0x1p53) {
        return fmt::format("{}", static_cast<std::int64_t>(value));
    }
    return fmt::format("{:.6g}", value);
}

}  // namespace grapevine::daemon
