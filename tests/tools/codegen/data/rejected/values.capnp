@0xb90ac5ad5f11e121;
using Troupe = import "/troupe/annotations.capnp";
using Legacy = import "lib/legacy.capnp";

struct Tree { children @0 :List(Tree) = [()]; }

struct Account {
  userId @0 :Text;
  userID @1 :Text;
}

enum Protocol { httpAPI @0; httpApi @1; }

interface Mixed $Troupe.service("rejected.Mixed") {
  get @0 Legacy.Query;
}
