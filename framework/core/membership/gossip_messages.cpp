// The control messages of the gossip actor, their handlers, and the functions that send them.
#include <utility>

#include "membership/gossip_actor.hpp"
#include "runtime/caf/messages.hpp"
#include "runtime/clock.hpp"

namespace troupe::membership::messages {

struct publish {
  std::vector<service_entry> services;
};
struct set_mode {
  mode new_mode = mode::joining;
};
struct change_value {
  using response = result<void>;
  std::function<result<void>()> change;
};
struct report_alive {
  std::vector<identity> peers;
};
struct check_address {
  using response = bool;
  identity target;
};
struct join {
  std::vector<std::string> seeds;
};
struct seed_resolved {
  seed_list::lookup outcome;
};
struct sync_received {
  std::uint64_t stream_id = 0;
  std::optional<principal> peer;
  std::vector<std::byte> bytes;
  inbound_streams::responder respond;
};
struct sync_closed {
  std::uint64_t stream_id = 0;
};
struct inspect {
  using response = gossip_actor::report;
};
struct subscribe {
  gossip_actor::member_listener listener;
};
struct get_history {
  using response = gossip_actor::event_page;
  std::uint64_t after = 0;
};
struct run_keyring_command {
  using response = result<std::string>;
  std::vector<std::byte> command;
};
struct inspect_keyring {
  using response = keyring_manager::report;
};
struct leave {};
struct stop {};

}  // namespace troupe::membership::messages

CAF_BEGIN_TYPE_ID_BLOCK(troupe_gossip, troupe::caf_adapter::gossip_types)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_gossip, troupe::membership::messages::publish)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_gossip, troupe::membership::messages::set_mode)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_gossip, troupe::membership::messages::change_value)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_gossip, troupe::membership::messages::report_alive)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_gossip, troupe::membership::messages::check_address)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_gossip, troupe::membership::messages::join)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_gossip, troupe::membership::messages::seed_resolved)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_gossip, troupe::membership::messages::sync_received)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_gossip, troupe::membership::messages::sync_closed)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_gossip, troupe::membership::messages::inspect)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_gossip, troupe::membership::messages::subscribe)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_gossip, troupe::membership::messages::get_history)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_gossip, troupe::membership::messages::run_keyring_command)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_gossip, troupe::membership::messages::inspect_keyring)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_gossip, troupe::membership::messages::leave)
TROUPE_CAF_ADD_LOCAL_TYPE(troupe_gossip, troupe::membership::messages::stop)
CAF_END_TYPE_ID_BLOCK(troupe_gossip)

namespace troupe::membership {

namespace {

[[maybe_unused]] const bool has_gossip_types = caf_adapter::register_types<caf::id_block::troupe_gossip>();

}  // namespace

caf::behavior gossip_actor::make_behavior(caf::event_based_actor& self) {
  return runtime::behavior_of(
      self,
      [this](messages::publish& message) {
        if (options_.role == node_role::member)
          swim_.publish(std::move(message.services), shared_.zone, runtime::now(), actions_);
      },
      [this](messages::set_mode& message) { apply_mode(message.new_mode); },
      [this](messages::change_value& message) { return apply_value_change(message.change); },
      [this](messages::report_alive& message) { record_alive(message.peers); },
      [this](messages::check_address& message, runtime::responder<messages::check_address> respond) {
        start_address_check(message.target, std::move(respond));
      },
      [this](messages::join& message) {
        seeds_.add(message.seeds);
        resolve_seeds();
      },
      [this](messages::seed_resolved& message) { seeds_.finish_lookup(message.outcome); },
      [this](messages::sync_received& message) {
        receive_sync(message.stream_id, message.peer, message.bytes, message.respond);
      },
      [this](messages::sync_closed& message) { inbound_.on_closed(message.stream_id); },
      [this](messages::inspect&) { return make_report(); },
      [this](messages::subscribe& message) {
        // The membership may never change, so this is also where ended subscriptions are removed.
        std::erase_if(listeners_, [](const member_listener& listener) { return !listener({}); });
        if (message.listener(make_report().members)) listeners_.push_back(std::move(message.listener));
      },
      [this](messages::get_history& message) {
        return event_page{history_.events_after(message.after), history_.last_number()};
      },
      [this](messages::run_keyring_command& message) {
        return encryption_.run_command(message.command, runtime::wall_seconds());
      },
      [this](messages::inspect_keyring&) { return keyring_.inspect(); },
      [this](messages::leave&, runtime::responder<messages::leave> respond) {
        start_leaving([respond = std::move(respond)] { respond({}); });
      },
      [this](messages::stop&) { close(); });
}

void gossip_actor::publish(std::vector<service_entry> services) {
  runtime::send(address(), messages::publish{std::move(services)});
}

void gossip_actor::set_mode(mode new_mode) { runtime::send(address(), messages::set_mode{new_mode}); }

void gossip_actor::change_value(std::function<result<void>()> change,
                                std::function<void(result<void>)> on_done) {
  runtime::request(address(), messages::change_value{std::move(change)}, std::move(on_done));
}

void gossip_actor::report_alive(std::vector<identity> peers) {
  runtime::send(address(), messages::report_alive{std::move(peers)});
}

void gossip_actor::check_address(identity target, std::function<void(bool)> on_result) {
  runtime::request(address(), messages::check_address{target}, std::move(on_result));
}

void gossip_actor::join(std::vector<std::string> seeds) {
  runtime::send(address(), messages::join{std::move(seeds)});
}

void gossip_actor::resolve_seeds() {
  seeds_.resolve([self = address()](seed_list::lookup outcome) {
    runtime::send(self, messages::seed_resolved{std::move(outcome)});
  });
}

void gossip_actor::on_sync_message(std::uint64_t stream_id, const std::optional<principal>& peer,
                                   std::vector<std::byte> message, inbound_streams::responder respond) {
  runtime::send(address(), messages::sync_received{stream_id, peer, std::move(message), std::move(respond)});
}

void gossip_actor::on_sync_closed(std::uint64_t stream_id) {
  runtime::send(address(), messages::sync_closed{stream_id});
}

void gossip_actor::inspect(std::function<void(report)> on_result) {
  runtime::request(address(), messages::inspect{}, std::move(on_result));
}

void gossip_actor::subscribe(member_listener listener) {
  runtime::send(address(), messages::subscribe{std::move(listener)});
}

void gossip_actor::history(std::uint64_t after, std::function<void(event_page)> on_result) {
  runtime::request(address(), messages::get_history{after}, std::move(on_result));
}

void gossip_actor::run_keyring_command(std::vector<std::byte> command,
                                       std::function<void(result<std::string>)> on_result) {
  runtime::request(address(), messages::run_keyring_command{std::move(command)}, std::move(on_result));
}

void gossip_actor::inspect_keyring(std::function<void(keyring_manager::report)> on_result) {
  runtime::request(address(), messages::inspect_keyring{}, std::move(on_result));
}

void gossip_actor::leave(std::function<void()> on_left) {
  runtime::request(address(), messages::leave{}, [on_left = std::move(on_left)](auto) { on_left(); });
}

void gossip_actor::stop() {
  runtime::send(address(), messages::stop{});
  wait_for_exit();
}

}  // namespace troupe::membership
