#pragma once

#include <cstddef>

namespace grapevine::render {

/// Templates of one renderer.
/// At the limit: refused.
inline constexpr std::size_t kTemplatesMax = 4096;
/// Handlers of one renderer. Each that waits for events or queries has a connection and a thread.
/// At the limit: refused.
inline constexpr std::size_t kHandlersMax = 64;
/// Lists with `choose` of one renderer that differ in service, tags or hosts. Each has a connection
/// and a thread.
/// At the limit: refused.
inline constexpr std::size_t kChoicesMax = 256;
/// Bytes of a template, and of a configuration file of the renderer.
/// At the limit: refused.
inline constexpr std::size_t kSourceBytesMax = std::size_t{1024} * 1024;
/// Bytes of the name of a template, group, handler or list.
/// At the limit: refused.
inline constexpr std::size_t kRenderNameBytesMax = 64;
/// Entries of one setting, such as the arguments of a command or the lists of a template.
/// At the limit: refused.
inline constexpr std::size_t kSettingEntriesMax = 32;
/// Sections within sections of a template.
/// At the limit: refused.
inline constexpr std::size_t kSectionDepthMax = 16;
/// Expansions within expansions of a file of the format shell.
/// At the limit: from there on, only plain words are accepted.
inline constexpr std::size_t kShellDepthMax = 32;
/// Lists and tables within each other in a rendered JSON file.
/// At the limit: the old file stays, with a condition.
inline constexpr std::size_t kJsonResultDepthMax = 128;
/// Bytes of a rendered file.
/// At the limit: the old file stays, with a condition.
inline constexpr std::size_t kRenderedBytesMax = std::size_t{16} * 1024 * 1024;
/// Tags, texts and rounds of sections for one file: 100 for each of 20,000 members.
/// At the limit: the old file stays, with a condition.
inline constexpr std::size_t kRenderStepsMax = 2'000'000;
/// Instances of one group that are left out because a command has refused their lines.
/// At the limit: the old files stay, with a condition.
inline constexpr std::size_t kRefusedInstancesMax = 128;
/// Keys of the shared map that one renderer reads.
/// At the limit: all files stay, with a condition.
inline constexpr std::size_t kKeysReadMax = 50'000;
/// Bytes of a prefix of keys: those of the longest key.
/// At the limit: refused.
inline constexpr std::size_t kKeyPrefixBytesMax = 256;
/// Groups whose commands run at the same time.
/// At the limit: the others wait.
inline constexpr std::size_t kGroupsAtOnceMax = 16;
/// Runs in two minutes of a group or handler for changes of keys or records, which it may have
/// written itself.
/// At the limit: one run in 5 seconds, with a condition if the writes follow its runs.
inline constexpr std::size_t kLoopRunsMax = 20;
/// Members, instances and keys that are named as the cause of one run, or as left out.
/// At the limit: the text ends with "and more".
inline constexpr std::size_t kCausesMax = 6;
/// Events in one run of a handler.
/// At the limit: the others wait in the daemon's log.
inline constexpr std::size_t kHandlerEventsMax = 64;
/// Queries that wait for one handler.
/// At the limit: the newest is not answered, which is logged.
inline constexpr std::size_t kHandlerQueriesMax = 64;
/// Publishers whose position a handler keeps. Together they fit into a value of the shared map.
/// At the limit: the one that was silent longest is forgotten, and its events may be repeated.
inline constexpr std::size_t kHandlerPositionsMax = 512;

/// Drains that wait for one renderer.
/// At the limit: a further one gets no confirmation, and names the renderer when its time is over.
inline constexpr std::size_t kDemandsMax = 1024;

}  // namespace grapevine::render
