// bench: a load on one method, and what became of it.
#include <memory>
#include <nlohmann/json.hpp>

#include "../../lib/number_between.hpp"
#include "../load_run.hpp"
#include "../output.hpp"
#include "../parameters.hpp"
#include "traffic/params_template.hpp"

namespace troupe::command {

namespace {

struct bench_options {
  std::string method;
  std::string json = "{}";
  double rate = 0;  // 0: the loop is closed
  bool poisson = false;
  duration lasts = 10s;
  std::uint32_t calls = 0;  // 0: as many as there is time for
  duration warm_up{0};
  std::uint64_t seed = 1;
  load_options load;
};

traffic::plan bench_plan(const bench_options& wanted) {
  traffic::plan made{.warm_up = wanted.warm_up};
  if (wanted.calls > 0)
    made.calls = wanted.calls;
  else
    made.lasts = wanted.lasts;
  if (wanted.poisson)
    made.due = [gap = 1 / wanted.rate, random = random_source(~wanted.seed), at = 0.](std::uint64_t) mutable {
      return from_seconds(at += random.exponential(gap));
    };
  else if (wanted.rate > 0)
    made.due = [rate = wanted.rate](std::uint64_t number) {
      return from_seconds(static_cast<double>(number) / rate);
    };
  return made;
}

void bench(const common_options& common, const bench_options& wanted) {
  if (wanted.lasts == 0ns) throw stopped(usage_error, "--duration is more than 0s");
  const auto text = params_text(wanted.json);
  connection to(common);
  const auto named = to.target_of(wanted.method);
  const auto interface = to.describe(named.service);
  const auto& method = find_method(interface, named.method);
  if (method.result_item_type || method.param_item_type)
    throw stopped(usage_error, wanted.method + " has a stream: bench times calls that have one answer");
  auto params = take(traffic::params_template::parse(method, text, content_of), usage_error);

  random_source random(wanted.seed);
  auto plan = bench_plan(wanted);
  plan.make = [&, by = to.observer().dynamic_client()](std::uint64_t) -> result<traffic::any_call> {
    const auto drawn = params.draw(random);
    if (!drawn) return drawn.error();
    return by.start(method, *drawn);
  };
  const load_run run(to, named.service, wanted.load, std::move(plan));
  if (common.format == format::json)
    print_json(run.as_json());
  else
    run.print();
  run.conclude({});
}

}  // namespace

void add_bench_command(command_line& to) {
  const auto wanted = std::make_shared<bench_options>();
  auto* command = to.add_command(
      "bench", "Puts a load on a method: calls a second, times and errors, by replica.",
      "  troupe bench shop.Cart.get '{\"user\": \"user{1..1000}\"}' --rate 5000    how long calls take\n"
      "  troupe bench shop.Cart.get '{\"user\": \"ann\"}' --concurrency 64         how many it takes\n"
      "  troupe bench shop.Cart.add @item.json --rate 500 --duration 1m --expect p99=2ms,errors=0\n"
      "\nWithout --rate or --concurrency one call follows the other. The calls are real, and change what "
      "they "
      "change.\n",
      [&common = to.common, wanted] { bench(common, *wanted); });
  command->add_option("SERVICE.METHOD", wanted->method, "as troupe services and troupe describe show them")
      ->required();
  command->add_option("JSON", wanted->json,
                      "the parameters, or @FILE; each call draws a number for each {LOW..HIGH}");
  auto* const rate = command
                         ->add_option("--rate", wanted->rate,
                                      "an open loop: calls a second, each timed from when it was due")
                         ->check(number_between("0.01", "1000000"));
  command->add_flag("--poisson", wanted->poisson, "at random times, as many users call; else evenly")
      ->needs(rate);
  auto* const lasts =
      add_duration(command, "--duration", wanted->lasts, "how long to go on; 10s unless said");
  command->add_option("--calls", wanted->calls, "so many instead")
      ->check(CLI::Range(1, 1'000'000'000))
      ->excludes(lasts);
  add_duration(command, "--warm-up", wanted->warm_up, "before that, calls that are not counted");
  command->add_option("--seed", wanted->seed, "of what is drawn")->capture_default_str();
  add_load_options(command, wanted->load)->excludes(rate);
}

}  // namespace troupe::command
