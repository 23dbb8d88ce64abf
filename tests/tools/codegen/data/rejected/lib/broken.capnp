@0xaf96ecbf1cfb10f6;
using Troupe = import "/troupe/annotations.capnp";

# This file is only imported. Its error is reported when a schema that inherits from it is compiled.
interface Base {
  ping @0 () $Troupe.timeout("soon");
}
