// check_mistakes.sh expects an error on each line that says so, and on no other.
#include <troupe/combinators.hpp>

troupe::task<> require_owner();
troupe::task<troupe::result<int>> try_charge();

troupe::task<> handler() {
  require_owner();                                           // error
  co_await troupe::when_all(try_charge(), try_charge());     // error
  co_await troupe::when_any(try_charge(), require_owner());  // error
  troupe::sleep(std::chrono::seconds(1));                    // error
  co_await troupe::when_all(require_owner(), require_owner());
  troupe::discard(require_owner());
}
