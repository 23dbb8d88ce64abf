@0xb90ac5ad5f11e004;
# Declares no service. The plugin still writes both output files, so that build rules need no special case.

struct Point {
  x @0 :Int32;
  y @1 :Int32;
}
