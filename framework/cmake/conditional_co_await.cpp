// Exits with 42 if the compiler evaluates the branch of a conditional expression that is not taken, in a
// statement with co_await. CheckCompiler.cmake runs this program.
#include <coroutine>

namespace {

bool has_taken_wrong_branch = false;

struct eager_task {
  struct promise_type {
    eager_task get_return_object() { return {}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_value(int) {}
    void unhandled_exception() {}
  };
};

struct ready_value : std::suspend_never {
  ~ready_value() {}
  int await_resume() { return 2; }
};

struct argument {
  explicit argument(bool is_wrong) { has_taken_wrong_branch |= is_wrong; }
  ~argument() {}
};

ready_value load() {
  has_taken_wrong_branch = true;
  return {};
}

ready_value send(argument) { return {}; }

eager_task await_in_branch(bool is_cached) { co_return is_cached ? 1 : co_await load(); }

eager_task await_chosen_branch(bool is_first) {
  co_await (is_first ? send(argument(false)) : send(argument(true)));
  co_return 0;
}

}  // namespace

int main() {
  await_in_branch(true);
  await_chosen_branch(true);
  return has_taken_wrong_branch ? 42 : 0;
}
