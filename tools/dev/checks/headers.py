"""Checks with clang that each header is self-contained, so that it compiles without any other include before it.

A header is compiled with the flags of a source that includes it, but without the precompiled header, which would hide
missing includes. Results are cached in build/tidy/alone.
"""

import os
import re
import subprocess
import sys

import compile_commands
import source_tree

CLANG = "clang++-19"
OPTIONS = ["-fsyntax-only", "-w", "-x", "c++-header"]
ERROR = re.compile(r"^([^:\n]+):(\d+):\d+: (?:fatal )?error: (.*)$", re.MULTILINE)
# These files need an optional package, are built outside this project, or are included by a compiler option.
OPTIONAL = re.compile(r"tools/dev/benchmarks/(echo/)?grpc_"
                      r"|tests/end_to_end/(package/(outside|embedded)|kubernetes)/|examples/starter/"
                      r"|framework/include/troupe/detail/kj_operators")


class header_checker:
    def __init__(self, tree, database):
        self.tree, self.database = tree, database
        self.cache = compile_commands.result_cache(os.path.join(database.build, "alone"))

    def check(self, header):
        """Returns the diagnostics that prevent `header` from compiling on its own."""
        includers = self.database.includers(header)
        if not includers:
            return [(header, 1, "is not included by any source; remove it, or include it where it is needed")]
        command = self.database.commands[includers[0]]
        path = os.path.join(self.tree.root, header)
        digest = self.database.digest(CLANG + " ".join(OPTIONS), path, command)
        diagnostics = self.cache.get(digest)
        if diagnostics is None:
            diagnostics = self.compile(header, path, command)
            self.cache.put(digest, diagnostics)
        return diagnostics

    def compile(self, header, path, command):
        result = subprocess.run([CLANG, *command.flags(), *OPTIONS, "-fno-color-diagnostics", path],
                                capture_output=True, text=True, cwd=command.directory)
        if result.returncode == 0:
            return []
        error_path, line, message = (ERROR.findall(result.stderr) or [(path, 1, result.stderr.strip()[-200:])])[0]
        location = f" ({os.path.relpath(error_path, self.tree.root)}:{line})" if error_path != path else ""
        return [(header, int(line) if error_path == path else 1,
                 f"is not self-contained: {message}{location}; add the missing include")]


def main():
    parser = source_tree.arguments(__doc__)
    compile_commands.add_options(parser)
    options = parser.parse_args()
    tree = source_tree.source_tree(options.root)
    checker = header_checker(tree, compile_commands.compilation_database(tree, options.build))
    findings = source_tree.findings("headers")
    headers = [path for path in tree.sources() if path.endswith(".hpp") and not OPTIONAL.match(path)]
    paths = source_tree.select_files(tree, options, headers)
    compile_commands.check_in_parallel([[path] for path in paths], lambda batch: checker.check(*batch), options,
                                       findings)
    sys.exit(findings.end(len(paths), "header"))


if __name__ == "__main__":
    main()
