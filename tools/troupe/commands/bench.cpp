// `troupe bench` load-tests one method and reports throughput, latency and errors per replica.
#include <memory>
#include <nlohmann/json.hpp>

#include <troupe/reflection/dynamic_client.hpp>

#include "../command_line.hpp"
#include "../load_run.hpp"
#include "../number_between.hpp"
#include "../output.hpp"
#include "../parameters.hpp"
#include "load/params_template.hpp"
#include "node/node_access.hpp"

namespace troupe::command {

namespace {

struct bench_options {
  std::string method;
  std::string json = "{}";
  double rate = 0;  // Calls per second. If zero, each call is sent when an earlier one completes.
  bool poisson = false;
  duration run_time = 10s;
  std::uint32_t calls = 0;  // Number of calls to send. If zero, the test runs for `run_time`.
  duration warm_up{0};
  std::uint64_t seed = 1;
  load_options load;
};

load::plan make_bench_plan(const bench_options& options) {
  load::plan plan{.warm_up = options.warm_up};
  if (options.calls > 0)
    plan.max_calls = options.calls;
  else
    plan.max_duration = options.run_time;
  if (options.poisson)
    plan.scheduled_time = [mean_interval = 1 / options.rate, random = random_source(~options.seed),
                           offset = 0.](std::uint64_t) mutable {
      return from_seconds(offset += random.exponential(mean_interval));
    };
  else if (options.rate > 0)
    plan.scheduled_time = load::evenly_spaced(options.rate);
  return plan;
}

void run_bench(const common_options& common, const bench_options& options) {
  if (options.run_time == 0ns) throw command_error(exit_usage, "--duration must be greater than 0s");
  const auto params_input = read_params_argument(options.json);
  connection cluster(common);
  const auto target = cluster.resolve_target(options.method);
  const auto& interface = cluster.describe(target.service, options.load.node);
  const auto& method = find_method(interface, target.method);
  if (method.result_item_type || method.param_item_type)
    throw command_error(exit_usage,
                        options.method + " is a streaming method; bench supports only unary methods");
  auto params =
      value_or_throw(traffic::params_template::parse(method, params_input, read_file_contents), exit_usage);

  random_source random(options.seed);
  const auto make_call =
      [&, client = reflection::dynamic_client(cluster.observer())](std::uint64_t) -> result<any_call> {
    const auto call_params = params.draw(random);
    if (!call_params) return call_params.error();
    return client.start(method, *call_params);
  };
  // Only small calls can reach a high rate. Building a large one would hold up the event loop.
  const bool is_high_rate = options.rate * to_seconds(load::generator::batch_time) > 1;
  const load_run run(cluster, target.service, options.load, make_bench_plan(options), make_call,
                     is_high_rate ? &node_access(cluster.observer()).engine().loop() : nullptr);
  if (common.format == format::json)
    print_json(run.as_json());
  else
    run.print();
  run.finish();
}

}  // namespace

void add_bench_command(command_line& cli) {
  const auto options = std::make_shared<bench_options>();
  auto* command = cli.add_command(
      "bench", "Load-test a method and report throughput, latency and errors per replica",
      "  # Measure latency at a fixed request rate\n"
      "  troupe bench shop.Cart.get '{\"user\": \"user{1..1000}\"}' --rate 5000\n\n"
      "  # Measure throughput with 64 calls in flight\n"
      "  troupe bench shop.Cart.get '{\"user\": \"ann\"}' --concurrency 64\n\n"
      "  # Fail if p99 latency exceeds 2 ms or any call fails\n"
      "  troupe bench shop.Cart.add @item.json --rate 500 --duration 1m --expect p99=2ms,errors=0\n\n"
      "Without --rate or --concurrency, calls are sent one at a time.\n"
      "The calls are real and have their normal side effects.\n",
      [&common = cli.common, options] { run_bench(common, *options); });
  command
      ->add_option("SERVICE.METHOD", options->method,
                   "method to call (see troupe services and troupe describe)")
      ->required();
  command->add_option("JSON", options->json,
                      "parameters as JSON or @FILE; each call replaces {LOW..HIGH} with a random number");
  auto* const rate_option =
      command
          ->add_option("--rate", options->rate,
                       "open-loop rate in calls per second; latency is measured from the scheduled send time")
          ->check(number_between("0.01", "1000000"));
  command
      ->add_flag("--poisson", options->poisson, "send calls at random (Poisson) intervals instead of evenly")
      ->needs(rate_option);
  auto* const duration_option =
      add_duration_option(command, "--duration", options->run_time, "duration of the test (default: 10s)");
  command
      ->add_option("--calls", options->calls, "stop after this many calls instead of after a fixed duration")
      ->check(CLI::Range(1, 1'000'000'000))
      ->excludes(duration_option);
  add_duration_option(command, "--warm-up", options->warm_up,
                      "duration of an initial warm-up whose calls are not measured");
  command->add_option("--seed", options->seed, "seed for random parameters and intervals")
      ->capture_default_str();
  add_load_options(command, options->load)->excludes(rate_option);
}

}  // namespace troupe::command
