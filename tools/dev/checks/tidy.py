"""Runs clang-tidy 14 on all sources, with the configuration in .clang-tidy.

Results are cached in build/tidy/found, keyed by a hash of the source, the project headers that it includes, its compile
command and .clang-tidy. Later runs therefore check only changed files. With --changed or explicit files, a header is
checked through one source that includes it.

Most of clang-tidy's time goes into headers, so the sources of a CMake target are checked together as one translation
unit. If that unit does not compile, the sources with errors are checked one by one, because their names may only
conflict with each other.
"""

import os
import re
import subprocess
import sys
import tempfile

import compile_commands
import releases
import source_tree

CLANG_TIDY = "clang-tidy-14"
# These files need an optional package, are built outside this project, or are compiled only by a test.
OPTIONAL = re.compile(r"tools/dev/benchmarks/(echo/)?grpc_"
                      r"|tests/end_to_end/(package/(outside|embedded)|kubernetes)/|examples/starter/|tests/components/testing/(gtest|catch2)_"
                      r"|tests/core/wire/values/compiler/|framework/cmake/")
DIAGNOSTIC = re.compile(r"^(/[^:\n]+):(\d+):\d+: (warning|error|note): (.*)$", re.MULTILINE)
BATCH_SIZE = 32


class linter:
    def __init__(self, tree, database):
        self.tree, self.database = tree, database
        self.cache = compile_commands.result_cache(os.path.join(database.build, "found"))
        version = subprocess.run([CLANG_TIDY, "--version"], capture_output=True, text=True, check=True).stdout
        self.version = version + re.sub(r"^\s*#.*\n", "", tree.read(".clang-tidy"), flags=re.MULTILINE)

    def lint(self, paths):
        """Returns the diagnostics for a batch of sources that have the same compiler flags."""
        diagnostics, pending = [], []
        for path in paths:
            cached = self.cache.get(self.digest(path))
            if cached is None:
                pending.append(path)
            else:
                diagnostics += cached
        while len(pending) > 1:
            result = self.run_together(pending)
            found = self.parse_diagnostics(result.stdout)
            if result.returncode == 0:
                self.cache_clean_sources(pending, found)
                return diagnostics + found
            with_errors = {path for path, line, message in found if "[clang-diagnostic-error]" in message}
            suspects = [path for path in pending if path in with_errors] or pending
            diagnostics += [diagnostic for path in suspects for diagnostic in self.lint_one(path)]
            pending = [path for path in pending if path not in suspects]
        return diagnostics + [diagnostic for path in pending for diagnostic in self.lint_one(path)]

    def run_together(self, paths):
        with tempfile.NamedTemporaryFile("w", suffix=".cpp", dir=self.database.build) as unit:
            unit.writelines(f'#include "{self.database.commands[path].file}"  // NOLINT\n' for path in paths)
            unit.flush()
            return self.run(unit.name, "--", *self.database.commands[paths[0]].flags())

    def cache_clean_sources(self, paths, diagnostics):
        """Records those of `paths` that have no diagnostics, either in themselves or in a header that they include."""
        flagged = {os.path.join(self.tree.root, path) for path, line, message in diagnostics}
        for path in paths:
            command = self.database.commands[path]
            if flagged.isdisjoint(self.database.include_closure(command.file, command.include_dirs)):
                self.cache.put(self.digest(path), [])

    def lint_one(self, path):
        file = self.database.commands[path].file
        result = self.run("-p", self.database.build, file)
        diagnostics = self.parse_diagnostics(result.stdout)
        if result.returncode != 0 and not diagnostics:
            last_line = (result.stderr.strip() or result.stdout.strip()).splitlines()[-1]
            return [(path, 1, f"clang-tidy failed: {last_line}")]
        self.cache.put(self.digest(path), diagnostics)
        return diagnostics

    def run(self, *arguments):
        return subprocess.run([CLANG_TIDY, "--quiet", *arguments], capture_output=True, text=True, cwd=self.tree.root)

    def digest(self, path):
        command = self.database.commands[path]
        return self.database.digest(self.version, command.file, command)

    def batches(self, paths):
        """Groups sources by target and compiler flags, into batches of at most `BATCH_SIZE`."""
        groups = {}
        for path in paths:
            command = self.database.commands[path]
            groups.setdefault((command.target(), *command.flags()), []).append(path)
        return [group[start:start + BATCH_SIZE]
                for group in groups.values() for start in range(0, len(group), BATCH_SIZE)]

    def parse_diagnostics(self, text):
        """Parses clang-tidy's output. A diagnostic in a system header is attributed to its first note in the tree."""
        diagnostics, external = [], None
        for file, line, kind, message in DIAGNOSTIC.findall(text):
            path = os.path.relpath(file, self.tree.root)
            in_tree = not path.startswith("..")
            if kind == "note" and not (external and in_tree):
                continue
            if kind != "note":
                if external:
                    diagnostics.append(external)
                external = None if in_tree else (path, int(line), message)
            if in_tree:
                diagnostics.append((path, int(line), external[2] if kind == "note" else message))
                external = None
        return diagnostics + [external] * (external is not None)

    def covering_sources(self, selected):
        """Returns the sources to check so that all `selected` files, including headers, are covered."""
        sources = {path for path in selected if path in self.database.commands}
        for header in selected:
            if header.endswith(".hpp"):
                includers = self.database.includers(header)
                if not sources & set(includers):
                    sources |= set(includers[:1])
        return sorted(sources)


def main():
    parser = source_tree.arguments(__doc__)
    compile_commands.add_options(parser)
    parser.add_argument("--added", action="store_true", help="check only the files that the first release did not have")
    options = parser.parse_args()
    tree = source_tree.source_tree(options.root)
    database = compile_commands.compilation_database(tree, options.build)
    runner = linter(tree, database)
    findings = source_tree.findings("tidy")
    if options.added:
        paths = runner.covering_sources(releases.added_files(tree.root).intersection(tree.sources()))
    elif options.files or options.changed:
        paths = runner.covering_sources(source_tree.select_files(tree, options, tree.sources()))
    else:
        paths = sorted(database.commands)
        for path in tree.sources():
            if path.endswith(".cpp") and path not in database.commands and not OPTIONAL.match(path):
                findings.add(path, None,
                             f"is not in {options.build}/compile_commands.json; add it to a CMakeLists.txt")
    compile_commands.check_in_parallel(runner.batches(paths), runner.lint, options, findings)
    sys.exit(findings.end(len(paths), "file"))


if __name__ == "__main__":
    main()
