// What nodes tell about themselves, as JSON: the methods of troupe.Admin that only read. And orders to them,
// by POST, for operators.
//
//   GET /api/members                                       of this gateway's node, or of whoever answers
//   GET /api/services?node=cart-1                          of that one
//   GET /api/explain?node=*&message={"service":"a.B"}      of all that are there, by their names
//   GET /api/watch                                         what happens to members, as it happens
//   POST /api/drain?node=cart-1                            with Authorization: Bearer TOKEN, an operator's
#pragma once

#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include <capnp/message.h>
#include <kj/async.h>
#include <kj/common.h>
#include <kj/compat/http.h>
#include <kj/timer.h>

#include "gateway/http/request.hpp"
#include "gateway/http/responder.hpp"
#include "gateway/node_interface.hpp"
#include "gateway/shutdown_signal.hpp"

namespace troupe::gateway {

class admin_api {
 public:
  /// All of them outlive it.
  admin_api(const node_interface& node, kj::Timer& timer, shutdown_signal& closing);

  /// Nothing where `url` is elsewhere. The nodes authorize `principal`. `form`: of a stream.
  kj::Maybe<kj::Promise<void>> answer(kj::HttpMethod verb, kj::StringPtr url, const std::string& principal,
                                      request::stream_form form, const responder& to);

 private:
  struct question {
    const reflection::method_view* method = nullptr;
    std::string principal;
    std::string node;  // its name; empty: any; "*": all
    capnp::MallocMessageBuilder message;
    capnp::DynamicStruct::Builder params;
  };
  using question_ptr = std::shared_ptr<question>;

  result<question_ptr> read(kj::StringPtr url, std::span<const std::string_view> among) const;
  kj::Promise<void> ask(const question_ptr& what, const std::vector<named_node>& members,
                        request::stream_form form, const responder& to);
  /// Of a question to one node: which. Errors: not_found, unavailable.
  result<node_id> whom(const question& what, const std::vector<named_node>& members) const;
  kj::Promise<reply> ask_one(const question_ptr& what, node_id whom);
  kj::Promise<reply> ask_all(const question_ptr& what, const std::vector<named_node>& members);
  kj::Promise<void> follow(const question_ptr& what, node_id whom, request::stream_form form,
                           const responder& to);

  const node_interface& node_;
  kj::Timer& timer_;
  shutdown_signal& closing_;
  interface_ptr admin_;
};

}  // namespace troupe::gateway
