#include "api/sessions/session_existence.hpp"

#include <utility>

#include "api/json/encode.hpp"
#include "api/sessions/session_lookup.hpp"
#include "control/services_lookup.hpp"

namespace grapevine::api {
namespace {

struct ExistenceItem {
    std::string_view subscription;
    bool is_service = false;
};
void add_fields(AnswerFields& to, const ExistenceItem& item) {
    to.name("ExistenceItem", "The only item of a lookup with `only_existence`.");
    to.add_constant("type", "existence");
    to.add("subscription", item.subscription);
    to.add("is_service", item.is_service,
           {"A service of this name, in any case, has an instance in any state or is expected."});
}

}  // namespace

boost::json::object existence_item_schema(Schemas& schemas) {
    return schema_of_answer<ExistenceItem>(schemas);
}

SessionExistence::SessionExistence(control::Control& control,
                                   std::shared_ptr<control::Services> services, Session& session,
                                   std::string part, std::string name)
    : control_(control),
      services_(std::move(services)),
      overlay_(session.overlay()),
      part_(std::move(part)),
      name_(std::move(name)),
      change_handle_(services_->on_change(control::existence_changes(name_),
                                          waker_of_lookup(session, services_->lookup()))) {}

void SessionExistence::read(std::string& items, std::size_t /*bytes_max*/) {
    const control::ServiceLookup& lookup = services_->lookup();
    const bool is_service = lookup.is_service(name_);
    is_withheld_ = !is_service && !(lookup.knows(name_) && control_.check_view(overlay_));
    if (is_withheld_ || std::exchange(sent_, is_service) == is_service) return;
    items = session_item(encode(ExistenceItem{part_, is_service}));
}

}  // namespace grapevine::api
