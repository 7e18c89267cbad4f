#include "support/checkout.hpp"

namespace grapevine::testing {

std::string checkout_path(const std::string& relative) {
    return GRAPEVINE_SOURCE_DIR "/" + relative;
}

}  // namespace grapevine::testing
