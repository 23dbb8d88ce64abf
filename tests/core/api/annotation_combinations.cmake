# Writes a schema with every valid combination of method annotations, so that the generated code is compiled.
# The methods share their parameter and result structs, which keeps the compilation short.
function(write_annotation_combinations file)
  # Method traitsN has the annotations whose bits are set in N. interface_test.cpp uses the same bits.
  set(traits "idempotency(idempotent)" "hedge(true)" "hedgeOnStall(false)" "criticality(critical)" "onCallCycle(reject)"
    "timeout(\"5s\")" "streamIdleTimeout(\"30s\")")
  set(trait_methods "")
  set(ordinal 0)
  foreach(bits RANGE 127)
    # A hedged method must be idempotent and must not declare hedgeOnStall(false).
    math(EXPR hedging "${bits} & 7")
    if(hedging EQUAL 2 OR hedging GREATER 5)
      continue()
    endif()
    string(APPEND trait_methods "  traits${bits} @${ordinal} Plain -> Items")
    foreach(bit RANGE 6)
      math(EXPR is_set "(${bits} >> ${bit}) & 1")
      if(is_set)
        list(GET traits ${bit} annotation)
        string(APPEND trait_methods " $Troupe.${annotation}")
      endif()
    endforeach()
    string(APPEND trait_methods ";\n")
    math(EXPR ordinal "${ordinal} + 1")
  endforeach()

  # Every kind of method, with and without an affinity key and an access rule.
  set(shape_methods "")
  set(ordinal 0)
  set(after "after :UInt64 $Troupe.resumeAfter")
  foreach(shape
      "Plain -> Plain" "Plain -> Items" "Upload -> Plain" "Upload -> Items" "(${after}) -> Items"
      "KeyedPlain -> Plain" "KeyedPlain -> Items" "KeyedUpload -> Plain" "KeyedUpload -> Items"
      "(key :Text $Troupe.affinityKey, ${after}) -> Items")
    foreach(rule "" " $Troupe.allow(\"role:reader\")")
      string(APPEND shape_methods "  shape${ordinal} @${ordinal} ${shape}${rule};\n")
      math(EXPR ordinal "${ordinal} + 1")
    endforeach()
  endforeach()
  configure_file("${CMAKE_CURRENT_FUNCTION_LIST_DIR}/combinations.capnp.in" "${file}" @ONLY)
endfunction()
