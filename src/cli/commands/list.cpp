#include "cli/command.hpp"

namespace grapevine::cli {

/// Each adds the commands of a file in this folder.
using AddCommands = void(Commands& commands);

AddCommands add_admission, add_agent, add_aggregate, add_clients, add_completion, add_config,
    add_containers, add_declare, add_demo, add_dns, add_estimate, add_forget, add_groups, add_info,
    add_init, add_invite, add_jobs, add_join, add_keys, add_lab, add_members, add_network,
    add_operator, add_overlay, add_owners, add_publish, add_query, add_record, add_reload,
    add_render, add_service, add_sim, add_sql, add_state, add_status, add_subscribe, add_summary,
    add_token, add_top, add_trace, add_ui, add_version, add_wipe, add_work, add_xds;

void add_all(Commands& commands) {
    const auto section = [&](const char* title, std::initializer_list<AddCommands*> members) {
        commands.begin_section(title);
        for (AddCommands* add : members) add(commands);
    };
    // In the order of `grapevine help all`.
    section("Service commands", {add_service, add_containers, add_dns, add_xds, add_render});
    section("Daemon commands", {add_agent, add_reload, add_info, add_token});
    section("Membership commands",
            {add_init, add_overlay, add_invite, add_join, add_members, add_forget, add_owners});
    section("Monitoring commands", {add_status, add_ui, add_top, add_network, add_sql,
                                    add_aggregate, add_estimate, add_summary});
    section("Event and data commands",
            {add_publish, add_subscribe, add_work, add_declare, add_groups, add_jobs, add_clients,
             add_trace, add_query, add_state, add_record});
    section("Operator commands", {add_admission, add_keys, add_operator, add_config, add_wipe});
    section("Demo and simulation commands", {add_demo, add_lab, add_sim});
    section("Other commands", {add_version, add_completion});
}

}  // namespace grapevine::cli
