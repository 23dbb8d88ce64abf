# For users' tests: a cluster in one process, in real time or simulated. Not a part of troupe::troupe.
troupe_add_room(testing
  HEADERS
    cluster.hpp
    journal.hpp
    last_words.hpp
    network.hpp
    simulate.hpp
    simulated_kernel.hpp
    simulation.hpp
    world.hpp
  SOURCES
    cluster.cpp
    journal.cpp
    last_words.cpp
    network.cpp
    simulate.cpp
    simulated_kernel.cpp
    simulation.cpp
    world.cpp
  LINKS troupe::node troupe::transport troupe::base)
