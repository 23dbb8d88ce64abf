@0x8e1f4b7a2c6d9053;
using Troupe = import "/troupe/annotations.capnp";

struct Page {
  lines @0 :Troupe.Stream(Text);
}
struct Box(Of) {
  it @0 :Of;
}
interface Reader {
  read @0 ();
}
struct Shelf {
  reader @0 :Reader;
}

interface Feed $Troupe.service("news.Feed") {
  twice @0 () -> (one :Troupe.Stream(Text), two :Troupe.Stream(Text));
  nested @1 () -> (page :Page);
  deeper @2 () -> (pages :Troupe.Stream(Page));
  boxed @3 () -> (boxes :Troupe.Stream(Box(Text)));
  untyped @4 () -> (items :Troupe.Stream);
  shelves @5 () -> (shelves :Troupe.Stream(Shelf));
  quick @7 () -> () $Troupe.streamIdleTimeout("30s");
  upload @6 (lines :Troupe.Stream(Text), more :Troupe.Stream(Text));
}
