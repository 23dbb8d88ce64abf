# Plain comments that Doxygen should show: what opens a header is about the file, and what follows a member about that.
1,/^#pragma once/ {
  s,^//   ,//     ,
  s,^//,///,
}
1i /// @file
s|([;,]) +// |\1 ///< |
