// Agent process for `bench_membership`: a cluster member that hosts no application services.
#include <troupe/troupe.hpp>

int main(int argc, char** argv) {
  return troupe::run(argc, argv, [](troupe::node&) {});
}
