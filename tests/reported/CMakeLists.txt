# What people reported, each with the test that keeps it right. They run with all others; alone, as a list:
#
#   ctest --test-dir build/release -C reported -L reported
#
# troupe_reported(<what was seen> <ctest> <the test case's name, or how it begins>)
function(troupe_reported seen test case)
  add_test(NAME "${seen}" CONFIGURATIONS reported COMMAND troupe_test_${test} "--test-case=${case}*")
  troupe_limit_test("${seen}" LABEL reported)
  set_tests_properties("${seen}" PROPERTIES
    ENVIRONMENT "TROUPE_BIN_DIR=${CMAKE_RUNTIME_OUTPUT_DIRECTORY};TROUPE_SOURCE_DIR=${PROJECT_SOURCE_DIR}"
    # A name that is nobody's would pass as well.
    PASS_REGULAR_EXPRESSION "test cases: +[1-9][0-9]* \\| +[1-9][0-9]* passed \\| 0 failed")
endfunction()

troupe_reported("a replica that fails quickly draws the calls"
  balancing "one of five that answers everything with an error")
troupe_reported("a method that only some replicas have is not found" api "what a service does not admit is executed elsewhere")
troupe_reported("long polls turn all short calls to one replica" balancing "a replica whose first calls all await something")
troupe_reported("calls of two lengths get healthy replicas ejected" balancing "a tenth of the calls that awaits something")
troupe_reported("escapes in JSON arrive as other letters" reflection "escapes in texts are read")
troupe_reported("64-bit numbers in JSON are rounded" reflection "64-bit integers are exact")
troupe_reported("1e300 becomes infinite" reflection "a number beyond a Float32 is refused")
troupe_reported("bytes in JSON become zeros" reflection "data is said in base64")
troupe_reported("a list that is read in a loop is over the limit" api "what came is read as often")
troupe_reported("a loop of tasks uses up the stack" api "tasks that end at once are awaited")
troupe_reported("of 300 services 186 are seen" node "a node that hosts more services than")
troupe_reported("a parameter called errno" tools "the generated files are those beside the schemas")
troupe_reported("a handler that stops its node hangs" api "a node is not stopped by one of its own actors")
troupe_reported("a continuation that throws ends its service" api "a continuation that throws ends nothing")
troupe_reported("a node in static storage aborts at the end" node "a node in static storage ends")
troupe_reported("each name ever called is kept" router_core "names that were called once do not stay")
troupe_reported("a forked process hangs in a call" api "a process that was forked")
troupe_reported("two uses of one generic struct are taken for one" reflection "each use of a generic struct")
troupe_reported("an affinity key in a struct is ignored" reflection "a struct that is a parameter may bring")
troupe_reported("a log that nobody reads stops the node" node "a log that nobody reads stops nobody")
troupe_reported("up that is interrupted leaves a process" tools "a program whose starter dies before")
troupe_reported("a full disk is a success" cluster "what cannot be done is said")
troupe_reported("programs that a service starts have blocked signals" node "programs that a service starts")
