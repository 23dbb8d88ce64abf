troupe_add_idl(receipt units.capnp)
