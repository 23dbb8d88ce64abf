// The routes that are not JSON calls: the payment provider's webhook, and the page with the live seats.
#pragma once

#include <array>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>

#include <openssl/crypto.h>
#include <openssl/hmac.h>

#include "event.hpp"

namespace tickets {

inline constexpr const char* seats_page = R"html(<!doctype html>
<meta charset="utf-8">
<title>Seats</title>
<h1>Seats</h1>
<div id="seats"></div>
<script type="module" src="../../static/seats.js"></script>
)html";

// An EventSource reconnects by itself, and resumes after the last change that it has received.
inline constexpr const char* seats_script = R"js(
const {free, taken, position} = await (await fetch('seats')).json();
const buttons = new Map();
for (const name of [...free, ...taken].sort(new Intl.Collator('en', {numeric: true}).compare)) {
  const button = Object.assign(document.createElement('button'), {textContent: name, disabled: taken.includes(name)});
  buttons.set(name, document.getElementById('seats').appendChild(button));
}
new EventSource(`changes?after=${position}`).onmessage = ({data}) => {
  const change = JSON.parse(data);
  buttons.get(change.seat).disabled = change.status !== 'free';
};
)js";

class web_service final : public WebService {
 public:
  explicit web_service(std::string webhook_secret) : secret_(std::move(webhook_secret)) {}

  task<> paymentWebhook(context& ctx, troupe::byte_vector payload, std::string signature) override {
    if (!is_signed(payload, signature)) throw application_error(code::unauthenticated, "wrong signature");
    const auto charge = nlohmann::json::parse(payload.begin(), payload.end());
    const auto status = charge.value("status", "");
    if (status != "succeeded" && status != "declined") co_return;  // Providers send other events too.
    const std::string order = charge.at("order");
    co_await ctx.actor<Order>(order).paymentDecided(status == "succeeded");
  }

  task<PageResults> page(context&, std::string) override {
    co_return {.html = troupe::to_bytes(seats_page), .type = "text/html"};
  }

  task<ScriptResults> script(context&) override {
    co_return {.code = troupe::to_bytes(seats_script), .type = "text/javascript"};
  }

 private:
  /// Returns true if `signature` is the HMAC-SHA256 of `payload`, in hexadecimal.
  bool is_signed(const troupe::byte_vector& payload, const std::string& signature) const {
    std::array<unsigned char, 32> digest{};
    if (HMAC(EVP_sha256(), secret_.data(), static_cast<int>(secret_.size()),
             reinterpret_cast<const unsigned char*>(payload.data()), payload.size(), digest.data(),
             nullptr) == nullptr)
      return false;
    std::string expected;
    for (const auto byte : digest) expected += fmt::format("{:02x}", byte);
    return signature.size() == expected.size() &&
           CRYPTO_memcmp(signature.data(), expected.data(), expected.size()) == 0;
  }

  std::string secret_;
};

}  // namespace tickets
