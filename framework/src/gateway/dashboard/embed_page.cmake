# Writes the files of `folder` as C++ to `to`: what gateway/dashboard/dashboard_assets.hpp declares.
file(GLOB names RELATIVE "${folder}" "${folder}/*")
list(SORT names)
set(rows "")
foreach(name IN LISTS names)
  file(READ "${folder}/${name}" text)
  # A literal has its longest length; some together have none.
  string(LENGTH "${text}" length)
  set(pieces "")
  foreach(at RANGE 0 ${length} 8000)
    string(SUBSTRING "${text}" ${at} 8000 piece)
    string(APPEND pieces "R\"page(${piece})page\"\n")
  endforeach()
  string(APPEND rows "    {\"${name}\", ${pieces}},\n")
endforeach()
file(WRITE "${to}" "// Made of ${folder}.
#include \"gateway/dashboard/dashboard_assets.hpp\"

namespace troupe::gateway {

std::span<const page_file> page_files() {
  static constexpr page_file all[] = {
${rows}  };
  return all;
}

}  // namespace troupe::gateway
")
