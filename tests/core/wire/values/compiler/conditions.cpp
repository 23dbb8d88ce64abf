// Coroutines whose frame g++ 12.2 would displace. check_errors.py requires an error with advice for each
// function whose name starts with "rejected_", and no other error.
#include <string>

#include <troupe/task.hpp>

troupe::task<bool> is_known(std::string name);
troupe::task<int> count();

troupe::task<> rejected_if(std::string name) {
  if (co_await is_known(name)) co_return;
}

troupe::task<std::string> rejected_while(std::string name) {
  while (co_await is_known(name)) name += "x";
  co_return name;
}

troupe::task<bool> rejected_switch() {
  switch (co_await count()) {
    case 0:
      co_return false;
    default:
      co_return true;
  }
}

troupe::task<int> accepted_variable(std::string name) {
  const bool exists = co_await is_known(name);
  co_return exists ? 1 : 0;
}

troupe::task<int> accepted_with_another_variable(std::string name) {
  int total = 0;
  while (co_await is_known(name)) ++total;
  co_return total;
}
