// call: a method by reflection, so that the command knows every service and none.
#include <cstdio>
#include <future>
#include <iostream>
#include <iterator>
#include <memory>
#include <nlohmann/json.hpp>

#include <capnp/message.h>

#include <troupe/reflection/json.hpp>

#include "../connection.hpp"
#include "../fan_out.hpp"
#include "../output.hpp"
#include "../parameters.hpp"
#include "idl_check/release.hpp"

namespace troupe::command {

namespace {

struct call_options {
  std::string method;
  std::string json = "{}";
  std::string on;
  bool all = false;
  duration timeout{0};
  router::metadata metadata;
  std::string idl;
  std::vector<std::string> imports;
};

reflection::interface_view declared_in_file(const call_options& options, const std::string& service) {
  const idl_check::schema_source source{.import_folders = {options.imports.begin(), options.imports.end()}};
  auto read = take(idl_check::read_release({options.idl}, source), usage_error);
  std::vector<std::string> names;
  for (auto& one : read.services) {
    if (one.service() == service) return std::move(one);
    names.push_back(one.service());
  }
  throw stopped(nothing_there,
                options.idl + " declares no service '" + service + "'" + instead_of(service, names));
}

/// Of each replica; the command fails where one of them does.
template <class Answers, class Text>
void print_answers(const common_options& common, const std::vector<membership::member>& asked,
                   const Answers& told, const Text& text_of) {
  auto all = nlohmann::ordered_json::object();
  std::string problems;
  for (std::size_t i = 0; i < asked.size(); ++i) {
    const auto& node = asked[i].name;
    if (!told[i]) {
      problems += (problems.empty() ? "" : "\n") + node + ": " + told[i].error().explain();
      continue;
    }
    all[node] = nlohmann::ordered_json::parse(text_of(told[i]));
    if (common.format == format::table) std::printf("%s: %s\n", node.c_str(), text_of(told[i]).c_str());
  }
  if (common.format == format::json) print_json(all);
  if (!problems.empty()) throw stopped(failed, problems);
}

/// Standard input, an item a line, until the service reads no more.
template <class Stream>
void send_lines(const reflection::method_view& method, Stream& to) {
  std::string line;
  while (std::getline(std::cin, line)) {
    if (line.empty()) continue;
    capnp::MallocMessageBuilder message;
    const auto item = message.getRoot<capnp::AnyPointer>();
    if (const auto filled = reflection::fill_item(line, *method.param_item_type, item, content_of); !filled)
      throw stopped(usage_error, filled.error().message);
    if (!to.send(item.asReader()).wait()) return;
  }
}

/// The head, where there is more in it than the stream, and each item as it comes, a line each.
template <class Stream>
void print_stream(const reflection::method_view& method, Stream& items) {
  if (!items) throw stopped(failed, items.error());
  const auto print = [](capnp::AnyPointer::Reader what, capnp::Type type) {
    std::puts(take(reflection::to_json_line(what, type)).c_str());
    std::fflush(stdout);
  };
  if (method.results.getFields().size() > 1) print(*items, method.results);
  try {
    while (const auto item = items.next().wait()) print(*item, *method.result_item_type);
  } catch (const call_failed& broke) {
    throw stopped(failed, broke.error());
  }
}

/// Of a method with streams: what is read from standard input goes there while what comes is printed.
void call_with_streams(const reflection::dynamic_client& by, const reflection::method_view& method,
                       capnp::DynamicStruct::Reader params, const auto& prepared) {
  if (!method.param_item_type) {
    auto items = prepared(by.start_stream(method, params)).wait();
    return print_stream(method, items);
  }
  if (!method.result_item_type) {
    auto sending = prepared(by.start_upload(method, params)).wait();
    if (!sending) throw stopped(failed, sending.error());
    send_lines(method, sending);
    const auto answer = need(sending.finish().wait());
    std::puts(
        take(reflection::to_json_text(answer->template getAs<capnp::DynamicStruct>(method.results))).c_str());
    return;
  }
  auto both = prepared(by.start_bidi(method, params)).wait();
  auto sent = std::async(std::launch::async, [&] {
    if (!both) return;
    try {
      send_lines(method, both);
    } catch (...) {
      both.close_send();  // or what comes would never end
      throw;
    }
    both.close_send();
  });
  print_stream(method, both);
  sent.get();
}

void call(const common_options& common, const call_options& options) {
  const auto dot = options.method.rfind('.');
  if (dot == std::string::npos || dot == 0 || dot + 1 == options.method.size())
    throw stopped(usage_error, "'" + options.method + "' is not SERVICE.METHOD, such as shop.Cart.get");
  const auto text = options.json == "-" ? std::string(std::istreambuf_iterator<char>(std::cin), {})
                                        : params_text(options.json);

  connection to(common);
  if (to.is_served(options.method)) (void)find_method(to.describe(options.method), "");
  const auto service = options.method.substr(0, dot);
  const auto interface = options.idl.empty() ? to.describe(service) : declared_in_file(options, service);
  const auto& method = find_method(interface, options.method.substr(dot + 1));
  if (method.param_item_type && options.json == "-")
    throw stopped(usage_error,
                  "stdin has the items of " + options.method + ": say its parameters as JSON, or @FILE");
  capnp::MallocMessageBuilder message;
  auto params = message.initRoot<capnp::DynamicStruct>(method.params);
  if (const auto filled = fill_params(method, text, params, content_of); !filled)
    throw stopped(usage_error, filled.error().message);

  const auto as_said = [&](auto made) {
    for (const auto& [key, value] : options.metadata) made = std::move(made).metadata(key, value);
    return options.timeout > duration::zero() ? std::move(made).timeout(options.timeout) : std::move(made);
  };
  if (method.result_item_type || method.param_item_type) {
    if (options.all) throw stopped(usage_error, options.method + " has a stream: ask one replica, --node");
    return call_with_streams(to.observer().dynamic_client(), method, params.asReader(), [&](auto made) {
      return options.on.empty() ? as_said(std::move(made))
                                : as_said(std::move(made)).to_node(to.require(options.on));
    });
  }
  const auto start = [&] { return as_said(to.observer().dynamic_client().start(method, params.asReader())); };
  const auto text_of = [&](const auto& reply) {
    return take(reflection::to_json_text(reply->template getAs<capnp::DynamicStruct>(method.results)));
  };
  if (options.all) {
    const auto asked = to.serving(interface.service());
    const auto told = fan_out(asked, [&](const auto& one) { return start().to_node(one.id.node); });
    return print_answers(common, asked, told, text_of);
  }
  const auto reply =
      need(options.on.empty() ? start().wait() : start().to_node(to.require(options.on)).wait());
  std::puts(text_of(reply).c_str());
}

}  // namespace

void add_call_command(command_line& to) {
  const auto options = std::make_shared<call_options>();
  auto* command = to.add_command(
      "call", "Calls a method: JSON in, JSON out.",
      "  troupe call hello.Greeter.greet '{\"name\": \"Ann\"}'\n"
      "  echo '{\"user\": \"ann\"}' | troupe call shop.Cart.get -\n"
      "  troupe call shop.Cart.get '{\"user\": \"ann\"}' --timeout 50ms --node cart-2\n"
      "  troupe call shop.Cart.add @item.json\n"
      "  troupe call shop.Files.put '{\"name\": \"cat.jpg\"}' < parts.json\n"
      "\nOf a stream each item is a line: printed as it comes, and read from stdin where the method "
      "takes one.\n"
      "\n64-bit integers are texts in the answer, and may be in the question. Data is "
      "base64; in the question also a\n"
      "list of bytes, or \"@FILE\". troupe describe SERVICE.METHOD shows JSON to begin from.\n",
      [&common = to.common, options] { call(common, *options); });
  command->add_option("SERVICE.METHOD", options->method, "as troupe services and troupe describe show them")
      ->required();
  command->add_option("JSON", options->json,
                      "the parameters; @FILE reads them from a file, - from stdin; absent means {}");
  auto* const on = command->add_option("--node", options->on, "only this node may answer")->type_name("NODE");
  command->add_flag("--all", options->all, "every replica is asked, once each")->excludes(on);
  auto* const by_file =
      command->add_option("--idl", options->idl, "the schema, instead of the one that a node tells")
          ->type_name("FILE");
  command->add_option("-I,--import-path", options->imports, "where its import \"/...\" is searched")
      ->type_name("DIR")
      ->allow_extra_args(false)
      ->needs(by_file);
  add_metadata_option(command, options->metadata);
  add_duration(command, "--timeout", options->timeout, "for the whole call, attempts included");
}

}  // namespace troupe::command
