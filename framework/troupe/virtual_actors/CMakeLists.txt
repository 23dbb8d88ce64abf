# One live object for each key: its turns, its state, its reminders, and its way to another node.
troupe_add_room(virtual_actors
  HEADERS
    activation.hpp
    activation_table.hpp
    agenda.hpp
    census.hpp
    host.hpp
    keeper.hpp
    records.hpp
    setting.hpp
    steward.hpp
    wait_list.hpp
  SOURCES
    activation.cpp
    activation_table.cpp
    agenda.cpp
    census.cpp
    host.cpp
    keeper.cpp
    keeper_chores.cpp
    records.cpp
    steward.cpp
  LINKS troupe::service troupe::storage troupe::ownership troupe::actor troupe::wire troupe::base troupe::idl
    troupe::serving CapnProto::capnp
  PRIVATE_LINKS $<BUILD_INTERFACE:tsl::robin_map>)
