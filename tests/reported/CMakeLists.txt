# Reported bugs and their regression tests. The test cases are part of the normal suite. To run only these:
#
#   ctest --test-dir build/release -C reported -L reported
#
# troupe_reported(<symptom> <test program> <test case name or its prefix>)
function(troupe_reported symptom test case)
  add_test(NAME "${symptom}" CONFIGURATIONS reported COMMAND troupe_test_${test} "--test-case=${case}*")
  troupe_configure_test("${symptom}" LABEL reported NEEDS troupe_test_${test})
endfunction()

troupe_reported("a replica that fails fast attracts most calls"
  balancing "a replica that immediately returns an error")
troupe_reported("a method that only some replicas implement is not found"
  api "a request that a replica rejects is executed")
troupe_reported("long polls push all short calls to one replica"
  balancing "a replica whose first calls are all long polls")
troupe_reported("bimodal latency gets healthy replicas ejected" balancing "a replica is ejected as slow only if")
troupe_reported("JSON escapes are decoded as the wrong characters" reflection "string escapes are decoded")
troupe_reported("64-bit numbers in JSON are rounded" reflection "64-bit integers are exact")
troupe_reported("1e300 is converted to infinity" reflection "a number beyond the range of Float32")
troupe_reported("binary data in JSON is decoded as zeros" reflection "a Data field accepts base64")
troupe_reported("reading a list in a loop exceeds the traversal limit"
  api "a zero-copy response can be read repeatedly")
troupe_reported("awaiting tasks in a loop overflows the stack" api "awaiting tasks that complete immediately")
troupe_reported("only 186 of 300 services are discovered" node "hosting too many services fails")
troupe_reported("a parameter named errno breaks the generated code"
  codegen "the generated code matches the golden files")
troupe_reported("a handler that stops its node hangs" api "stopping a node from one of its own actors")
troupe_reported("a continuation that throws stops its service" api "an exception in a continuation")
troupe_reported("a node in static storage aborts at exit" node "a node in static storage is destroyed")
troupe_reported("service names are never evicted from the router" router_core "unused service names are evicted")
troupe_reported("a forked process hangs in a call" api "a call in a forked child process")
troupe_reported("two instantiations of a generic struct are confused" reflection "each use of a generic struct")
troupe_reported("an affinity key in a struct is ignored" reflection "the affinity key can be a field of a struct")
troupe_reported("an unread log pipe blocks the node" node "logging does not block if stderr is not read")
troupe_reported("interrupting troupe up leaks a process" command_libraries "a program never runs if its parent dies")
troupe_reported("the command exits with 0 when the disk is full" cluster "each failure has an error message")
troupe_reported("programs that a service starts have blocked signals" node "a child process of a service inherits")
