# Converts plain comments for Doxygen. A header's opening comment documents the file, and a trailing comment its member.
1,/^#pragma once/ {
  s,^//   ,//     ,
  s,^//,///,
}
1i /// @file
s|([;,]) +// |\1 ///< |
