#pragma once

#include <vector>

#include "admission/documents.hpp"
#include "sim/world.hpp"

// What an operator does about admission, as the command line does it.
namespace grapevine::sim {

/// Drafts the order at this host, and signs and submits each ruling.
Outcome<void> rule(World& world, HostIndex host, const crypto::Identity& signer,
                   control::AdmissionOrder order);

/// For an hour from now, unless `terms` has an end. The sponsors must be running.
admission::SecretTicket invite(World& world, const std::vector<HostIndex>& sponsors,
                               const crypto::Identity& signer, admission::Ticket terms = {});

}  // namespace grapevine::sim
