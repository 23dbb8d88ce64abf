// Checks that the compiler translates `co_await` correctly, with the seven forms that GCC 12 got wrong. The
// tests count constructions and destructions, so they need no sanitizer.
//
// This file includes only <troupe/task.hpp> of Troupe, so that it is easy to try with another compiler.
#include <coroutine>
#include <optional>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include <troupe/task.hpp>

namespace co_await_forms {

using troupe::task;

/// A number that counts its instances, and notices if its bytes were copied without a constructor.
class tracked {
 public:
  explicit tracked(int number) : number_(number) { ++constructions; }
  tracked(const tracked& other) : tracked(other.value()) {}
  tracked& operator=(const tracked&) = delete;
  ~tracked() {
    CHECK(self_ == this);
    self_ = nullptr;
    ++destructions;
  }

  int value() const {
    CHECK(self_ == this);
    return number_;
  }

  static inline int constructions = 0;
  static inline int destructions = 0;

 private:
  int number_;
  const tracked* self_ = this;
};

struct item {
  tracked number;
};

/// Suspends a coroutine until `run` resumes it, so that its caller's temporaries must survive a suspension.
struct suspension : std::suspend_always {
  void await_suspend(std::coroutine_handle<> frame) const noexcept { waiting = frame; }

  static inline std::coroutine_handle<> waiting;
};

task<> store_result(task<int> work, std::optional<int>& result) { result = co_await std::move(work); }

/// Runs `work` to its end, checks that it has destroyed each object once, and returns its result.
int run(task<int> work) {
  tracked::constructions = tracked::destructions = 0;
  std::optional<int> result;
  auto root = store_result(std::move(work), result);
  root.start();
  while (suspension::waiting) std::exchange(suspension::waiting, nullptr).resume();
  CHECK(tracked::destructions == tracked::constructions);
  REQUIRE(result.has_value());
  return *result;
}

/// Suspends, and then returns the result of `function`.
template <class Function>
task<int> call_later(Function function) {
  co_await suspension();
  co_return function();
}

task<int> echo(int number) {
  co_await suspension();
  co_return number;
}

task<int> read_reference(const tracked& number) {
  co_await suspension();
  co_return number.value();
}

task<int> read_copy(tracked number) { co_return co_await read_reference(number); }

task<int> read_item(item argument) { co_return co_await read_reference(argument.number); }

task<int> sum_of(std::vector<tracked> numbers) {
  int sum = 0;
  for (const auto& number : numbers) sum += co_await read_reference(number);
  co_return sum;
}

template <class T>
task<T> make(int number) {
  co_await suspension();
  co_return T(number);
}

task<int> pass_struct() { co_return co_await read_item({.number = tracked(7)}); }

task<int> await_inside_struct() {
  const item made{.number = co_await make<tracked>(7)};
  co_return made.number.value();
}

TEST_CASE("co_await: a struct in braces is destroyed once") {
  CHECK(run(pass_struct()) == 7);
  CHECK(run(await_inside_struct()) == 7);
}

// GCC 13 stops with an internal compiler error here.
#if defined(__clang__) || __GNUC__ >= 14
task<int> pass_list() { co_return co_await sum_of({tracked(3), tracked(4)}); }

TEST_CASE("co_await: the elements of a list in braces are destroyed once") { CHECK(run(pass_list()) == 7); }
#endif

task<int> pass_lambda() {
  const tracked number(7);
  co_return co_await call_later([number] { return number.value(); });
}

TEST_CASE("co_await: a lambda's captures are destroyed once") { CHECK(run(pass_lambda()) == 7); }

// These three coroutines must not declare a local variable.
task<int> await_in_if(int number) {
  if (co_await echo(number)) co_return 1;
  co_return 2;
}

task<int> await_in_while(int number) {
  while (co_await echo(number) < 7) ++number;
  co_return number;
}

task<int> await_in_switch(int number) {
  switch (co_await echo(number)) {
    case 7:
      co_return 1;
    default:
      co_return 2;
  }
}

TEST_CASE("co_await: a condition works in a coroutine without local variables") {
  CHECK(run(await_in_if(7)) == 1);
  CHECK(run(await_in_if(0)) == 2);
  CHECK(run(await_in_while(4)) == 7);
  CHECK(run(await_in_switch(7)) == 1);
  CHECK(run(await_in_switch(0)) == 2);
}

// GCC 13 and 14 reject this with "insufficient contextual information".
#ifdef __clang__
template <class T>
task<int> use_member(int number) {
  const int dependent = (co_await make<T>(number)).value();
  const int independent = (co_await make<tracked>(1)).value();
  co_return dependent + independent;
}

TEST_CASE("co_await: a template can use a member of an awaited value") {
  CHECK(run(use_member<tracked>(6)) == 7);
}
#endif

task<int> pass_conditional(bool use_variable) {
  const tracked variable(1);
  const int by_reference = co_await read_reference(use_variable ? variable : tracked(2));
  const int by_value = co_await read_copy(use_variable ? variable : tracked(2));
  co_return 10 * by_reference + by_value;
}

TEST_CASE("co_await: the temporary of a conditional expression is destroyed once") {
  CHECK(run(pass_conditional(true)) == 11);
  CHECK(run(pass_conditional(false)) == 22);
}

task<int> load(int& loads) {
  ++loads;
  co_return co_await read_copy(tracked(2));
}

#ifdef __clang__
task<int> cached_or_loaded(bool is_cached, int& loads) { co_return is_cached ? 1 : co_await load(loads); }
#else
// GCC, up to version 16 at least, always evaluates that `co_await`. This is the form that the guide
// recommends.
task<int> cached_or_loaded(bool is_cached, int& loads) {
  const int value = is_cached ? 1 : co_await load(loads);
  co_return value;
}
#endif

TEST_CASE("co_await: a conditional expression evaluates only the chosen branch") {
  int loads = 0;
  CHECK(run(cached_or_loaded(true, loads)) == 1);
  CHECK(loads == 0);
  CHECK(run(cached_or_loaded(false, loads)) == 2);
  CHECK(loads == 1);
}

}  // namespace co_await_forms
