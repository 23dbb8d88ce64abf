# Embeds the dashboard in C++. Reads the files in the directory `folder`, and writes the definition of `page_files`
# (see dashboard_assets.hpp) to the file `to`.
file(GLOB names RELATIVE "${folder}" "${folder}/*")
list(SORT names)
set(rows "")
foreach(name IN LISTS names)
  file(READ "${folder}/${name}" text)
  # Split the file into adjacent string literals, because compilers limit the length of a single one.
  string(LENGTH "${text}" length)
  set(chunks "")
  foreach(offset RANGE 0 ${length} 8000)
    string(SUBSTRING "${text}" ${offset} 8000 chunk)
    string(APPEND chunks "R\"page(${chunk})page\"\n")
  endforeach()
  string(APPEND rows "    {\"${name}\", ${chunks}},\n")
endforeach()
file(WRITE "${to}" "// Generated from ${folder}. Do not edit.
#include \"gateway/dashboard/dashboard_assets.hpp\"

namespace troupe::gateway {

std::span<const page_file> page_files() {
  static constexpr page_file files[] = {
${rows}  };
  return files;
}

}  // namespace troupe::gateway
")
