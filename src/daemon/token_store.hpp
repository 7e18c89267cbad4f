#pragma once

#include <memory>
#include <string>

#include "api/auth/token_book.hpp"
#include "base/error.hpp"
#include "daemon/settings/config.hpp"
#include "daemon/store_gate.hpp"

namespace grapevine::daemon {

/// The token in an existing file; empty if the file is blank. Refuses any other content.
Outcome<std::string> read_token_file(const std::string& file);

/// The secret in the file of `http.metrics_token_file`; empty if no file is named.
Outcome<std::string> read_metrics_token(const std::string& file);

/// The secret of `http.client_token` or of its file; empty if neither is set. A refusal never
/// repeats the secret.
Outcome<std::string> read_client_token(const HttpConfig& http);

/// The tokens of the API and the logins of pages; the store contains their hashes. The first start
/// creates the administrator's token and writes it to `token_file`, which only its owner can read.
/// If that file is missing at a later start, a new token replaces the old one; other tokens stay
/// valid.
///
/// A file that holds anything but a token is never overwritten: the first start is refused, a later
/// one logs a warning.
Outcome<std::unique_ptr<api::TokenBook>> open_token_book(StoreGate& store,
                                                         const std::string& token_file);

}  // namespace grapevine::daemon
