#pragma once

// Asio includes this file (BOOST_ASIO_CUSTOM_HANDLER_TRACKING) and needs all of these macros. Only
// one does something: it lets a `Loop` know that its thread has stopped waiting.

namespace grapevine::runtime {
void before_handler();
}

// NOLINTBEGIN(cppcoreguidelines-macro-usage)
#define BOOST_ASIO_HANDLER_INVOCATION_BEGIN(args) ::grapevine::runtime::before_handler()

#define BOOST_ASIO_INHERIT_TRACKED_HANDLER
#define BOOST_ASIO_ALSO_INHERIT_TRACKED_HANDLER
#define BOOST_ASIO_HANDLER_TRACKING_INIT (void)0
#define BOOST_ASIO_HANDLER_LOCATION(args) (void)0
#define BOOST_ASIO_HANDLER_CREATION(args) (void)0
#define BOOST_ASIO_HANDLER_COMPLETION(args) (void)0
#define BOOST_ASIO_HANDLER_INVOCATION_END (void)0
#define BOOST_ASIO_HANDLER_OPERATION(args) (void)0
#define BOOST_ASIO_HANDLER_REACTOR_REGISTRATION(args) (void)0
#define BOOST_ASIO_HANDLER_REACTOR_DEREGISTRATION(args) (void)0
#define BOOST_ASIO_HANDLER_REACTOR_READ_EVENT 0U
#define BOOST_ASIO_HANDLER_REACTOR_WRITE_EVENT 0U
#define BOOST_ASIO_HANDLER_REACTOR_ERROR_EVENT 0U
#define BOOST_ASIO_HANDLER_REACTOR_EVENTS(args) (void)event_mask
#define BOOST_ASIO_HANDLER_REACTOR_OPERATION(args) (void)0
// NOLINTEND(cppcoreguidelines-macro-usage)
