#include "admission/reason.hpp"

namespace grapevine::admission {

Explanation explain(Reason reason) {
    constexpr std::string_view kInvite = "join with a new invitation of 'grapevine invite'";
    switch (reason) {
        case Reason::unknown:
            break;
        case Reason::no_sponsor:
            return {"no sponsor of its invitation has answered",
                    "start the host that made the invitation; if it runs or the key was rotated, "
                    "make a new invitation on a running member"};
        case Reason::unfit:
            return {"its daemon names no operator", "set 'operators' there"};
        case Reason::other_operators:
            return {"it names other operators", "set the same 'operators' on all hosts"};
        case Reason::renamed:
            return {"it was admitted under another name",
                    "give it that name, in its configuration or with 'grapevine overlay change "
                    "OVERLAY --member-name NAME'; or let an operator run 'grapevine admit' with "
                    "its id"};
        case Reason::voided:
            return {"its invitation was withdrawn, or a host that used or sponsored it was evicted",
                    kInvite};
        case Reason::evicted:
            return {"it was evicted",
                    "it needs a new identity: remove its overlay or its state folder, and join "
                    "with a new invitation"};
        case Reason::forged:
            return {"no present operator has signed its invitation", kInvite};
        case Reason::wrong_name:
            return {"its invitation is for another name",
                    "run 'grapevine overlay change OVERLAY --member-name NAME' on it, or invite it "
                    "with another --name"};
        case Reason::name_taken:
            return {"a living member has its name",
                    "run 'grapevine overlay change OVERLAY --member-name NAME' on it; or, if it "
                    "replaces that member, stop the member"};
        case Reason::early:
            return {"its invitation is not valid yet by the clock of the sponsor",
                    "set that clock right"};
        case Reason::expired:
            return {"its invitation has expired", kInvite};
        case Reason::used_up:
            return {"its invitation is used up", kInvite};
        case Reason::sponsor_full:
            return {"its sponsor has too many invitations that have not expired",
                    "invite on another member"};
        case Reason::register_full:
            return {"the register of hosts is full",
                    "withdraw old invitations, which 'grapevine admission' lists"};
    }
    return {"no operator has admitted or invited it",
            "let an operator run 'grapevine admit' with its id, or join with a new invitation of "
            "'grapevine invite'"};
}

}  // namespace grapevine::admission
