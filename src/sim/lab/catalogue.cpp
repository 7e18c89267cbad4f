#include "sim/lab/catalogue.hpp"

#include <array>
#include <cstddef>

#include "base/limits.hpp"
#include "sim/lab/action.hpp"
#include "sim/limits.hpp"

namespace grapevine::sim::lab {
namespace {

using Type = Setting::Type;

constexpr double kMembersMax = kLabMembersMax;
constexpr double kOverlayMembersMax = kLabOverlayMembersMax;

struct Range {
    double minimum = 0;
    double maximum = 0;
    double fallback = 0;
};

constexpr Setting whole(std::string_view name, std::string_view title, Range range,
                        std::string_view about, std::string_view unit = "") {
    return {name,  title, Type::integer, range.minimum, range.maximum, range.fallback, unit,
            about, {}};
}
constexpr Setting number(std::string_view name, std::string_view title, Range range,
                         std::string_view about, std::string_view unit = "") {
    Setting setting = whole(name, title, range, about, unit);
    setting.type = Type::number;
    return setting;
}
/// True if it is not given.
constexpr Setting truth(std::string_view name, std::string_view title, std::string_view about) {
    return {name, title, Type::boolean, 0, 1, 1, "", about, {}};
}
/// The first one if none is given.
constexpr Setting choice(std::string_view name, std::string_view title,
                         std::span<const Choice> choices, std::string_view about) {
    const auto last = static_cast<double>(choices.size() - 1);
    return {name, title, Type::choice, 0, last, 0, "", about, choices};
}

constexpr Setting members(double maximum, double fallback) {
    return whole("members", "Members", {2, maximum, fallback}, "Number of members at the start.");
}
constexpr Setting interval(double fallback, std::string_view about) {
    return whole("interval_ms", "Interval", {10, 10'000, fallback}, about, "ms");
}
constexpr Setting latency(double fallback) {
    return number("latency_ms", "Latency", {0, 1000, fallback},
                  "Average time that a datagram takes: half of it is fixed, the rest is random.",
                  "ms");
}
constexpr Setting duration(double fallback) {
    return whole("duration_ms", "Duration", {1000, 3'600'000, fallback},
                 "When the run ends, if it does not end earlier.", "ms");
}
constexpr Setting kSeed =
    whole("seed", "Random number", {0, kWholeMax, 1},
          "Start value of all random numbers: the same link gives the same run on every machine.");
constexpr Setting kLoss =
    number("loss", "Loss", {0, 0.9, 0}, "Share of all datagrams that is lost.", "share");
constexpr Setting kNoticed =
    whole("noticed_ms", "Noticed after", {0, 600'000, 500},
          "Time after which the others stop sending to a dead member; 0: they never stop.", "ms");

constexpr Choice kAlgorithms[] = {
    {"push", "push"}, {"pull", "pull"}, {"push-pull", "push-pull"}, {"tree", "tree"}};
constexpr Choice kRounds[] = {{"common", "in step, as in the paper"},
                              {"own", "each its own, as daemons do"}};
constexpr Choice kDetectors[] = {{"rings", "observer rings"},
                                 {"swim", "SWIM"},
                                 {"heartbeat", "gossiped heartbeats"},
                                 {"phi", "phi accrual"}};
constexpr Choice kProfiles[] = {{"fast", "fast"}, {"lan", "lan"}, {"wan", "wan"}};
constexpr Choice kMethods[] = {{"push-pull", "push-pull"}, {"push-sum", "push-sum"}};
constexpr Choice kShapes[] = {
    {"uniform", "evenly spread"}, {"peak", "one has all"}, {"halves", "half 0, half 1"}};
constexpr Choice kDisseminations[] = {{"tree", "tree"}, {"rumor", "rumor"}};

constexpr Setting kProfile =
    choice("profile", "Profile", kProfiles, "The set of times that the daemons use.");
constexpr std::string_view kStepAbout =
    "Length of one step; the members use the times of their profile.";

constexpr Setting kRumor[] = {
    members(kMembersMax, 200),
    kSeed,
    interval(200, "How often a member sends to, or asks, its next partners."),
    latency(4),
    kLoss,
    choice("algorithm", "Algorithm", kAlgorithms,
           "Who starts an exchange: a member with news (push), a member that asks for news (pull), "
           "both; or a broadcast tree."),
    truth("feedback", "Feedback",
          "A member loses interest only if its partner knew the rumor; otherwise blindly."),
    truth("counter", "Counter",
          "A member loses interest after k such partners; otherwise with probability 1/k."),
    whole("fanout", "Fan-out", {1, 16, 1}, "Partners per interval."),
    whole("k", "k", {1, 20, 2}, "Number of useless contacts until a member loses interest."),
    choice(
        "rounds", "Rounds", kRounds,
        "In step: all members send at the same moments and follow the rules of the tables in the "
        "paper. Each its own: a member sends news at once, and if both partners knew a rumor, "
        "only the more patient one counts the contact."),
    whole("source", "Source", {-1, kMembersMax - 1, 0},
          "The member that starts a rumor at the beginning; -1: none, until an action does."),
    kNoticed,
    duration(120'000),
};

constexpr Setting kDetection[] = {
    members(kOverlayMembersMax, 100),
    kSeed,
    interval(200, kStepAbout),
    latency(1),
    kLoss,
    choice("detector", "Detector", kDetectors, "Which members watch a member, and which decide."),
    kProfile,
    duration(60'000),
};

constexpr Setting kSync[] = {
    members(1000, 50),
    kSeed,
    interval(1000, "How often a member compares its entries with those of another member."),
    latency(4),
    kLoss,
    whole("entries", "Entries", {1, 10'000, 500}, "Entries that all members have."),
    whole("differences", "Differences", {0, 10'000, 200},
          "Entries that only one member has, each drawn at random."),
    kNoticed,
    duration(600'000),
};

constexpr Setting kAverage[] = {
    members(kMembersMax, 200),
    kSeed,
    interval(200, "How often a member starts an exchange."),
    latency(4),
    kLoss,
    choice("method", "Method", kMethods,
           "Both partners take their mean (push-pull), or one sends half of its value to the other "
           "(push-sum)."),
    choice("values", "Values", kShapes, "The values at the start."),
    number("spread", "Spread", {0.001, 1e9, 100}, "Difference of the largest and smallest value."),
    kNoticed,
    duration(120'000),
};

constexpr Setting kGroup[] = {
    members(kOverlayMembersMax, 50),
    kSeed,
    interval(200, kStepAbout),
    latency(1),
    kLoss,
    choice("dissemination", "Dissemination", kDisseminations, "How events reach all members."),
    kProfile,
    whole("seeds", "Seed members", {1, 64, 3}, "Members whose address all others know."),
    duration(120'000),
};

constexpr Choice kCrashes[] = {{"program", "the program"}, {"machine", "the whole machine"}};
constexpr Setting kSteadyLatency =
    number("latency_ms", "Latency", {0, 1000, 10}, "Time that every datagram takes.", "ms");

constexpr Setting kStory[] = {
    whole("members", "Members", {1, kLabToldMembersMax, 3},
          "Number of members at the start. The first is the only seed member."),
    kSeed,
    interval(1000, kStepAbout),
    kSteadyLatency,
    kProfile,
    duration(60'000),
};

constexpr Setting kService[] = {
    whole("members", "Members", {2, kLabToldMembersMax, 4},
          "Number of members at the start. The first sends requests, the others serve them."),
    kSeed,
    interval(1000, kStepAbout),
    kSteadyLatency,
    kProfile,
    choice("crash", "What is killed", kCrashes,
           "The program of the service, while its daemon goes on; or the machine with both."),
    duration(60'000),
};

constexpr std::span kAll(kActionNames);
/// Only "rumor", the first action, needs an experiment with news.
constexpr std::span kWithoutNews = kAll.subspan(1);

constexpr std::array kCatalogue = {
    Experiment{Kind::rumor, "rumor", "Rumor mongering",
               "One rumor among members that know each other, spread by the code that spreads "
               "events. Nothing repairs losses, so the residue is visible.",
               kAll, kRumor},
    Experiment{
        Kind::detection, "detection", "Failure detection",
        "Complete members with datagrams, keys and clocks: which of them notice a death, and "
        "which live members are declared dead by mistake.",
        kWithoutNews, kDetection},
    Experiment{Kind::sync, "sync", "Anti-entropy",
               "Members have nearly the same entries. They find the differences by comparing "
               "fingerprints of ranges; there are no rumors.",
               kWithoutNews, kSync},
    Experiment{Kind::average, "average", "Aggregation",
               "Every member has a number, and all learn the mean. No member collects the numbers.",
               kWithoutNews, kAverage},
    Experiment{Kind::group, "group", "Seeds, partitions, healing",
               "Complete members that find each other by seeds, send events, are partitioned and "
               "join again.",
               kAll, kGroup},
    Experiment{Kind::story, "story", "A few members and their lists",
               "Complete members that find each other by one seed member. The stream tells every "
               "message, and every change in the list of each member.",
               kWithoutNews, kStory},
    Experiment{Kind::service, "service", "A service that crashes",
               "The first member sends requests to a service that runs on all others. It chooses "
               "the instances from its own list, which gossip keeps current.",
               kWithoutNews, kService},
};

}  // namespace

std::span<const Experiment> catalogue() {
    return kCatalogue;
}

}  // namespace grapevine::sim::lab
