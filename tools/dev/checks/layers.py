"""Checks that the framework's sources and the architecture document match framework/layers.txt.

- A module includes only the modules and libraries in its row, and only earlier modules, so there is no cycle.
- The directories directly under framework/core and framework/components have no cycle either.
- A module in framework/core depends on no component.
- A pure (sans-IO) module uses no clock, sleep, thread, socket or random device. Comments and literals do not count.
- A row lists only dependencies that its module really uses.
- Each public header belongs to exactly one module.
- The table in framework/docs/internals/architecture.md has the same rows.
"""

import graphlib
import os
import re
import sys

import source_tree

TABLE = "framework/layers.txt"
DOCUMENT = "framework/docs/internals/architecture.md"
HEADING = "| Module | Subject | May include | Libraries |"
PUBLIC_ROOT = "framework/include/troupe/"
UMBRELLA_HEADER = PUBLIC_ROOT + "troupe.hpp"

# Maps an include path to libraries. The first matching pattern applies, and any of its libraries allows the include.
LIBRARY_INCLUDES = [
    (r"caf/", "caf"),
    (r"capnp/|kj/", "capnp"), (r"troupe/\w+\.(capnp\.h|troupe\.hpp)$", "idl"),
    (r"spdlog/|fmt/", "spdlog"), (r"CLI/", "cli"), (r"toml\+\+/", "toml"), (r"nlohmann/", "json"), (r"tsl/", "tsl"),
    (r"prometheus/", "prometheus"), (r"sqlite3\.h$", "sqlite"), (r"libpq-fe\.h$", "postgres"),
    (r"boost/", "beast"), (r"nghttp2/", "nghttp2"), (r"zlib\.h$", "zlib"), (r"google/protobuf/", "protobuf"),
    (r"openssl/", "openssl"), (r"xxh(ash|3)\.h$", "xxhash"), (r"arpa/inet\.h$", "addresses system"),
    (r"backtrace\.h$", "backtrace"), (r"pybind11/", "pybind11"),
    (r"(sys|netinet|net|arpa|linux|bits|sanitizer)/|\w+\.h$", "system")]
IO_HEADERS = set("thread mutex shared_mutex condition_variable future semaphore latch barrier stop_token iostream "
                 "fstream ostream istream sstream filesystem random coroutine ctime csignal".split())
# Each entry is (pattern, description, library that allows it). If the library is None, only pure modules are checked.
RESTRICTED_NAMES = [
    (r"(steady|system|high_resolution|utc|file)_clock|clock_gettime|gettimeofday|timespec_get"
     r"|(?<![\w.>])time *\( *(0|NULL|nullptr|&)", "a clock", "clock"),
    (r"sleep_for|sleep_until|usleep|nanosleep|(?<![\w.>])sleep *\(", "a sleep", None),
    (r"std::(thread|jthread|async|mutex|atomic)\b|thread_local", "a thread", None),
    (r"random_device|mt19937|\bs?rand *\(", "its own random source", None),
    (r"(?<![\w.>])(socket|getaddrinfo|epoll_wait|recvmsg|sendmsg) *\(", "a socket", None),
    (r"\bcaf::", "CAF", "caf"), (r"\b(capnp|kj)::", "Cap'n Proto", "capnp"), (r"\bspdlog::", "spdlog", "spdlog")]
INCLUDE = re.compile(r'\s*#\s*include\s*([<"])([^>"]+)')
COMMENT_OR_LITERAL = re.compile(
    r'''^\s*#\s*include[^\n]*|//[^\n]*|/\*.*?\*/|R"(\w*)\(.*?\)\1"|"(?:\\.|[^"\\\n])*"|(?<![0-9a-fA-F])'(?:\\.|[^'\\\n])+\'''',
    re.DOTALL | re.MULTILINE)


class module:
    def __init__(self, line, cells):
        self.line = line
        self.name, kind, dependencies, libraries, self.subject = cells
        self.pure = kind == "pure"
        self.dependencies, self.libraries = dependencies.split(), libraries.split()
        self.headers = []  # The public headers that the second table assigns to it.
        self.used = None  # The modules and libraries that its sources use, or None if it has no sources.

    def document_row(self):
        name = f"`{self.name}`{' *pure*' if self.pure else ''}"
        return (f"| {name} | {self.subject} | {', '.join(self.dependencies) or 'nothing'} | "
                f"{', '.join(self.libraries) or 'none'} |")


def read_table(path):
    """Returns the modules by name. Exits with status 2 if the table is invalid."""
    def fail(problem):
        print(f"{path}: {problem}")
        sys.exit(2)

    modules = {}
    with open(path, encoding="utf-8") as file:
        rows = [(number, line) for number, line in enumerate(file, 1) if line.strip() and not line.startswith("#")]
    for number, line in rows:
        if "|" not in line:
            name, _, headers = line.partition(":")
            if name not in modules:
                fail(f"line {number} must have the form 'MODULE: HEADER...', with a module of the first table")
            for header in headers.split():
                if any(header in other.headers for other in modules.values()):
                    fail(f"line {number} assigns {header} to a second module")
                modules[name].headers.append(header)
            continue
        cells = [cell.strip() for cell in line.split("|")]
        if len(cells) != 5 or cells[1] not in ("", "pure"):
            fail(f"line {number} must have five cells, and its kind must be 'pure' or empty")
        added = module(number, cells)
        for dependency in added.dependencies:
            if dependency not in modules:
                fail(f"{added.name} may include {dependency}, which is not above it")
            if added.pure and not modules[dependency].pure:
                fail(f"{added.name} is pure and may include {dependency}, which is not")
        modules[added.name] = added
    if cycle := find_directory_cycle(modules):
        fail(f"these directories depend on each other: {' -> '.join(cycle)}; give a nested module its own directory")
    return modules


def find_directory_cycle(modules):
    """Returns a list of top-level directories in which each depends on the next, or None if there is no cycle."""
    graph = graphlib.TopologicalSorter()
    for row in modules.values():
        directory = row.name.split("/")[0]
        graph.add(directory, *sorted({name.split("/")[0] for name in row.dependencies} - {directory}))
    try:
        graph.prepare()
    except graphlib.CycleError as error:
        return error.args[1][::-1]
    return None


def module_of(include_path, modules):
    """Returns the name of the module that contains an include path, or its first directory if no module matches."""
    path = include_path.removeprefix("troupe/")
    for row in modules.values():
        if path in row.headers:
            return row.name
    path = path.removeprefix("detail/")
    if "/" not in path:
        return "api"
    return max((name for name in modules if path.startswith(name + "/")), key=len, default=path.split("/")[0])


def include_problem(owner, bracket, path, modules):
    """Records the use, and returns why `owner` may not include `path`, or None."""
    libraries = next((names.split() for pattern, names in LIBRARY_INCLUDES if re.match(pattern, path)), None)
    if bracket == '"' and "/" not in path:
        return "include it by its path below framework/core or framework/components"
    if bracket == '"' or (path.startswith("troupe/") and not libraries and path != "troupe/troupe.hpp"):
        other = module_of(path, modules)
        owner.used.add(other)
        if other not in modules:
            return f"there is no module {other}"
        return None if other == owner.name or other in owner.dependencies else f"{owner.name} may not use {other}"
    if re.fullmatch(r"\w+", path):
        return f"{owner.name} is sans-IO" if owner.pure and path in IO_HEADERS else None
    owner.used.update(libraries or [])
    return None if set(libraries or []) & set(owner.libraries) else f"{owner.name} may not use it"


def check_source(path, text, owner, modules, findings):
    code = COMMENT_OR_LITERAL.sub(lambda match: re.sub(r"[^\n]", " ", match.group(0)), text)
    for number, (line, code_line) in enumerate(zip(text.splitlines(), code.splitlines()), 1):
        if include := INCLUDE.match(line):
            if problem := include_problem(owner, *include.groups(), modules):
                findings.add(path, number, f"includes {include.group(2)}: {problem}")
        for pattern, description, library in RESTRICTED_NAMES:
            if not re.search(pattern, code_line):
                continue
            owner.used.add(library)
            if library not in owner.libraries if library else owner.pure:
                reason = "is sans-IO" if owner.pure else "may not use it"
                findings.add(path, number, f"uses {description}: {owner.name} {reason}")


def check_sources(tree, modules, findings):
    for path in sorted(tree.sources()):
        relative = re.sub(r"^framework/(core|components|include)/", "", path)
        if relative == path or path == UMBRELLA_HEADER:
            continue
        name = module_of(relative, modules)
        if name not in modules:
            findings.add(path, None, f"there is no module {name} in {TABLE}")
            continue
        modules[name].used = modules[name].used or set()
        check_source(path, tree.read(path), modules[name], modules, findings)


def check_core_boundary(tree, modules, findings):
    def directories(root):
        return {path.split("/")[2] for path in tree.sources() if path.startswith(f"framework/{root}/")}

    core, components = directories("core"), directories("components")
    for row in modules.values():
        for dependency in row.dependencies:
            if row.name.split("/")[0] in core and dependency.split("/")[0] in components:
                findings.add(TABLE, row.line, f"{row.name} is part of the core, so it may not use the component "
                                              f"{dependency}; let the component add a node_extension instead")


def check_unused(tree, modules, findings):
    for row in modules.values():
        for header in row.headers:
            if PUBLIC_ROOT + header not in tree.paths:
                findings.add(TABLE, None, f"assigns {header} to {row.name}, but there is no such header; remove it")
        for allowed in row.dependencies + row.libraries:
            if row.used is not None and allowed not in row.used:
                findings.add(TABLE, row.line, f"{row.name} may use {allowed} but does not; remove it")


def check_document(tree, modules, findings):
    lines = tree.read(DOCUMENT).splitlines()
    if HEADING not in lines:
        findings.add(DOCUMENT, None, f"has no table of modules; add one with the heading `{HEADING}`")
        return
    first = lines.index(HEADING) + 2
    for index, row in enumerate(modules.values(), first):
        if lines[index:index + 1] != [row.document_row()]:
            findings.add(DOCUMENT, index + 1, f"differs from {TABLE}; the row should be: {row.document_row()}")
            return
    end = first + len(modules)
    if lines[end:] and lines[end].startswith("|"):
        findings.add(DOCUMENT, end + 1, f"this row is not in {TABLE}; remove it")


def main():
    parser = source_tree.arguments(__doc__, files=False)
    parser.add_argument("--table", help="check only the sources, against this table")
    options = parser.parse_args()
    tree = source_tree.source_tree(options.root)
    modules = read_table(options.table or os.path.join(tree.root, TABLE))
    findings = source_tree.findings("layers")
    check_sources(tree, modules, findings)
    check_core_boundary(tree, modules, findings)
    if not options.table:
        check_unused(tree, modules, findings)
        check_document(tree, modules, findings)
    sys.exit(findings.end(len(tree.sources()), "file") if options.table else findings.end(len(modules), "module"))


if __name__ == "__main__":
    main()
