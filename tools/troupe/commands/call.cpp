// `troupe call` calls a method with JSON parameters and prints the response as JSON. It uses reflection, so
// it works with any service without generated code.
#include <cstdio>
#include <exception>
#include <functional>
#include <future>
#include <iostream>
#include <iterator>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>

#include <capnp/message.h>

#include <troupe/reflection/json.hpp>

#include "../caller_options.hpp"
#include "../command_line.hpp"
#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "../parameters.hpp"

namespace troupe::command {

namespace {

struct call_options {
  std::string method;
  std::string json = "{}";
  std::string node;
  bool all = false;
  duration timeout{0};
  caller_options caller;
  std::string idl_file;
  std::vector<std::string> import_dirs;
  decltype(separate_commands::read_services) read_services = nullptr;  // set if there is an `idl_file`
};

reflection::interface_view load_interface_from_file(const call_options& options, const std::string& service) {
  auto services = options.read_services(options.idl_file, options.import_dirs);
  std::vector<std::string> names;
  for (auto& interface : services) {
    if (interface.service() == service) return std::move(interface);
    names.push_back(interface.service());
  }
  throw command_error(exit_not_found, options.idl_file + " does not declare the service '" + service + "'" +
                                          format_alternatives(service, names));
}

/// Returns the command's error for a failed call of `method`, including the method's typed error.
command_error failed_call_error(exit_code code, const call_error& failure,
                                const reflection::method_view& method) {
  return {code, failure, reflection::details_to_json(failure.details, method.results)};
}

/// Returns the results of `method` as JSON. Throws `command_error` if the call failed.
std::string format_results(const reflection::method_view& method, const response<capnp::AnyPointer>& reply) {
  if (!reply) throw failed_call_error(exit_code_of(reply.error()), reply.error(), method);
  return value_or_throw(reflection::to_json_text(reply->getAs<capnp::DynamicStruct>(method.results)));
}

/// A method, with parameters in its schema.
struct prepared_call {
  const reflection::method_view* method = nullptr;
  capnp::MallocMessageBuilder message{};

  capnp::DynamicStruct::Reader params() {
    return message.getRoot<capnp::DynamicStruct>(method->params).asReader();
  }
};
/// Converts the command's parameters with the schema of a node, or of the service if the name is empty.
using call_preparer = std::function<std::shared_ptr<prepared_call>(const std::string& node_name)>;

/// Calls each replica with its own schema, and prints the responses. Throws `command_error` afterwards if any
/// of the calls failed.
void call_all_replicas(const common_options& common, const connection& cluster, const std::string& service,
                       const call_preparer& prepare, const auto& make_call) {
  std::map<std::uint64_t, std::shared_ptr<prepared_call>> by_digest;
  std::vector<membership::member> replicas;
  std::map<std::string, std::shared_ptr<prepared_call>> by_node;
  std::vector<std::string> errors;
  std::exception_ptr last_failure;
  for (const auto& replica : cluster.members_serving(service)) try {
      const auto entry =
          std::ranges::find(replica.registration.services, service, &membership::service_entry::name);
      auto& prepared = by_digest[entry->schema_digest];
      if (!prepared) prepared = prepare(replica.name);
      by_node[replica.name] = prepared;
      replicas.push_back(replica);
    } catch (const command_error& failure) {
      errors.push_back(replica.name + ": " + failure.what());
      last_failure = std::current_exception();
    }
  if (replicas.empty()) std::rethrow_exception(last_failure);
  const auto responses = fan_out(replicas, [&](const auto& replica) {
    return make_call(*by_node.at(replica.name)).to_node(replica.id.node);
  });
  auto results = nlohmann::ordered_json::object();
  for (std::size_t i = 0; i < replicas.size(); ++i) {
    const auto& node = replicas[i].name;
    const auto& method = *by_node.at(node)->method;
    if (!responses[i]) {
      errors.push_back(node + ": " + failed_call_error(exit_failed, responses[i].error(), method).what());
      continue;
    }
    const auto text = format_results(method, responses[i]);
    results[node] = nlohmann::ordered_json::parse(text);
    if (common.format == format::table) std::printf("%s: %s\n", node.c_str(), text.c_str());
  }
  if (common.format == format::json) print_json(results);
  if (!errors.empty()) throw command_error(exit_failed, join_strings(errors, "\n"));
}

/// Sends each non-empty line of stdin as a stream item, until stdin ends or the service stops reading.
template <class Stream>
void send_stdin_items(const reflection::method_view& method, Stream& stream) {
  std::string line;
  while (std::getline(std::cin, line)) {
    if (line.empty()) continue;
    capnp::MallocMessageBuilder message;
    const auto item = message.getRoot<capnp::AnyPointer>();
    if (const auto filled = reflection::fill_item(line, *method.param_item_type, item, read_file_contents);
        !filled)
      throw command_error(exit_usage, filled.error().message);
    if (!stream.send(item.asReader()).result().wait()) return;
  }
}

/// Prints each item of a response stream on its own line as it arrives. If the method returns other result
/// fields besides the stream, prints those fields first.
template <class Stream>
void print_stream(const reflection::method_view& method, Stream& items) {
  if (!items) throw failed_call_error(exit_failed, items.error(), method);
  const auto print = [](capnp::AnyPointer::Reader value, capnp::Type type) {
    std::puts(value_or_throw(reflection::to_json_line(value, type)).c_str());
    std::fflush(stdout);
  };
  if (method.has_result_values()) print(*items, method.results);
  try {
    while (const auto item = items.next().wait()) print(*item, *method.result_item_type);
  } catch (const call_failed& failure) {
    throw failed_call_error(exit_failed, failure.error(), method);
  }
}

/// Calls a server-streaming, client-streaming or bidirectional method. Request items are read from stdin and
/// response items are printed to stdout, concurrently if the method has both.
void call_streaming_method(const reflection::dynamic_client& client, const reflection::method_view& method,
                           capnp::DynamicStruct::Reader params, const auto& configure) {
  if (!method.param_item_type) {
    auto items = configure(client.start_stream(method, params)).result().wait();
    return print_stream(method, items);
  }
  if (!method.result_item_type) {
    auto request_stream = configure(client.start_upload(method, params)).result().wait();
    if (!request_stream) throw failed_call_error(exit_failed, request_stream.error(), method);
    send_stdin_items(method, request_stream);
    std::puts(format_results(method, request_stream.finish().result().wait()).c_str());
    return;
  }
  auto stream = configure(client.start_bidi(method, params)).result().wait();
  auto sender = std::async(std::launch::async, [&] {
    if (!stream) return;
    try {
      send_stdin_items(method, stream);
    } catch (...) {
      stream.close_send();  // The server may keep its response stream open until the request stream ends.
      throw;
    }
    stream.close_send();
  });
  print_stream(method, stream);
  sender.get();
}

void run_call(const common_options& common, const call_options& options) {
  const auto dot = options.method.find_last_of("./");
  if (dot == std::string::npos || dot == 0 || dot + 1 == options.method.size())
    throw command_error(exit_usage,
                        "'" + options.method +
                            "' is not a valid method name; expected SERVICE.METHOD, such as shop.Cart.get");
  const auto params_input = options.json == "-" ? std::string(std::istreambuf_iterator<char>(std::cin), {})
                                                : read_params_argument(options.json);

  connection cluster(common);
  // If the user named a service without a method, throw an error that lists the service's methods.
  if (cluster.is_served(options.method)) (void)find_method(cluster.describe(options.method), "");
  const auto service = options.method.substr(0, dot);
  std::optional<reflection::interface_view> from_file;
  if (!options.idl_file.empty()) from_file = load_interface_from_file(options, service);
  const call_preparer prepare = [&](const std::string& node_name) {
    auto prepared = std::make_shared<prepared_call>();
    const auto& method = find_method(from_file ? *from_file : cluster.describe(service, node_name),
                                     options.method.substr(dot + 1));
    prepared->method = &method;
    if (method.param_item_type && options.json == "-")
      throw command_error(exit_usage, "stdin is reserved for the request stream of " + options.method +
                                          "; pass the parameters as JSON or @FILE");
    const auto params = prepared->message.initRoot<capnp::DynamicStruct>(method.params);
    if (const auto filled = fill_params(method, params_input, params, read_file_contents); !filled)
      throw command_error(exit_usage, filled.error().message);
    if (options.all && (method.result_item_type || method.param_item_type))
      throw command_error(exit_usage, options.method + " is a streaming method; use --node instead of --all");
    return prepared;
  };
  const auto apply_options = [&](auto request) {
    options.caller.apply_to(request);
    if (!options.node.empty()) request = std::move(request).to_node(cluster.require_node(options.node));
    return options.timeout > duration::zero() ? std::move(request).timeout(options.timeout)
                                              : std::move(request);
  };
  const reflection::dynamic_client client(cluster.observer());
  const auto make_call = [&](prepared_call& prepared) {
    return apply_options(client.start(*prepared.method, prepared.params()));
  };
  if (options.all) return call_all_replicas(common, cluster, service, prepare, make_call);
  const auto prepared = prepare(options.node);
  const auto& method = *prepared->method;
  if (method.result_item_type || method.param_item_type)
    return call_streaming_method(client, method, prepared->params(), apply_options);
  std::puts(format_results(method, make_call(*prepared).result().wait()).c_str());
}

}  // namespace

void add_call_command(command_line& cli) {
  const auto options = std::make_shared<call_options>();
  auto* command =
      cli.add_command("call", "Call a method with JSON parameters and print the response as JSON",
                      "  troupe call hello.Greeter.greet '{\"name\": \"Ann\"}'\n\n"
                      "  # Call a specific replica, with a timeout\n"
                      "  troupe call shop.Cart.get '{\"user\": \"ann\"}' --timeout 50ms --node cart-2\n\n"
                      "  # Read the parameters from stdin or from a file\n"
                      "  echo '{\"user\": \"ann\"}' | troupe call shop.Cart.get -\n"
                      "  troupe call shop.Cart.add @item.json\n\n"
                      "  # Send each line of a file as a stream item\n"
                      "  troupe call shop.Files.put '{\"name\": \"cat.jpg\"}' < parts.json\n\n"
                      "Streams use one JSON item per line. Response items are printed as they arrive.\n"
                      "64-bit integers are strings in responses; requests accept strings or numbers.\n"
                      "Data fields are base64; requests also accept a list of bytes or \"@FILE\".\n"
                      "Run troupe describe SERVICE.METHOD to see an example request.\n",
                      [&common = cli.common, read = cli.separate.read_services, options] {
                        if (!options->idl_file.empty())
                          options->read_services = here_or_in(idl_program, read, common);
                        run_call(common, *options);
                      });
  command
      ->add_option("SERVICE.METHOD", options->method,
                   "method to call (see troupe services and troupe describe)")
      ->required();
  command->add_option("JSON", options->json, "parameters as JSON, @FILE, or - for stdin (default: {})");
  auto* const node_option =
      command->add_option("--node", options->node, "send the call to this node")->type_name("NODE");
  command->add_flag("--all", options->all, "call every replica once")->excludes(node_option);
  auto* const idl_option =
      command
          ->add_option("--idl", options->idl_file,
                       "read the schema from this file instead of fetching it from a node")
          ->type_name("FILE");
  command
      ->add_option("-I,--import-path", options->import_dirs,
                   "directory to search for absolute imports in the --idl file")
      ->type_name("DIR")
      ->allow_extra_args(false)
      ->needs(idl_option);
  add_caller_options(command, options->caller);
  add_duration_option(command, "--timeout", options->timeout,
                      "timeout for the whole call, including retries");
}

}  // namespace troupe::command
