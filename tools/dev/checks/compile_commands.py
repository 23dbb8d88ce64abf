"""Support for the tidy and headers checks: the compilation database, include tracking, caching and parallel runs.

The compile commands come from the CMake preset `tidy`. It covers the whole tree, and does not use GCC's precompiled
headers, which clang cannot read.
"""

import concurrent.futures
import hashlib
import json
import os
import re
import shlex
import subprocess
import sys
import time

INCLUDE = re.compile(r'^\s*#\s*include\s*[<"]([^>"]+)[>"]', re.MULTILINE)


class compile_command:
    """The compiler invocation for one source file."""

    def __init__(self, entry):
        self.directory, self.file = entry["directory"], entry["file"]
        self.arguments, self.include_dirs = shlex.split(entry["command"]), []
        for argument, following in zip(self.arguments, self.arguments[1:]):
            if argument.startswith("-I"):
                self.include_dirs.append(argument[2:])
            elif argument == "-isystem":
                self.include_dirs.append(following)

    def target(self):
        """Identifies the CMake target by the directory of its object files, which is named TARGET.dir."""
        return self.arguments[self.arguments.index("-o") + 1].partition(".dir/")[0]

    def flags(self):
        """Returns the compiler flags, without the compiler, the input file and the output file."""
        return [argument for previous, argument in zip(self.arguments, self.arguments[1:])
                if previous != "-o" and argument not in ("-o", "-c", self.file)]


class compilation_database:
    """The compilation database of a tree. `commands` maps each compiled source's relative path to its command."""

    def __init__(self, tree, build):
        self.tree, self.build = tree, os.path.join(tree.root, build)
        self.contents, self.direct_includes = {}, {}
        if os.path.exists(os.path.join(self.build, "build.ninja")):
            self.generate_headers()
        try:
            with open(os.path.join(self.build, "compile_commands.json"), encoding="utf-8") as file:
                entries = json.load(file)
        except FileNotFoundError:
            sys.exit(f"{build}/compile_commands.json does not exist; run `cmake --preset tidy`")
        tree_paths = set(tree.paths)
        self.commands = {}
        for entry in entries:
            path = os.path.relpath(entry["file"], tree.root)
            if path in tree_paths and path not in self.commands:
                self.commands[path] = compile_command(entry)

    def generate_headers(self):
        """Generates the schema headers that the sources include.

        The generator commands are run directly, with the plugin that tools/dev/check has built. Ninja would first build
        the plugin again, with this directory's compiler.
        """
        def run_ninja_tool(*arguments):
            result = subprocess.run(["ninja", "-C", self.build, "-t", *arguments],
                                    capture_output=True, text=True, check=True)
            return result.stdout.splitlines()

        headers = [line.split(":")[0] for line in run_ninja_tool("targets", "all")
                   if re.fullmatch(r"[^/:][^:]*\.(h|hpp): CUSTOM_COMMAND", line)]
        commands = [line for line in run_ninja_tool("commands", *headers)
                    if re.search(r"/capnp compile |/protoc |&& \S+/troupe-import-proto ", line)]
        programs = os.path.join(self.tree.root, "build", "release", "bin")
        for line in dict.fromkeys(commands):
            for name in ("capnpc-troupe", "troupe-import-proto"):
                line = line.replace(os.path.join(self.build, "bin", name), os.path.join(programs, name))
            result = subprocess.run(line, shell=True, capture_output=True, text=True)
            if result.returncode != 0:
                sys.exit(f"cannot generate a header: {line}\n{result.stderr}")

    def read_bytes(self, path):
        if path not in self.contents:
            with open(path, "rb") as file:
                self.contents[path] = file.read()
        return self.contents[path]

    def includes_of(self, path, include_dirs):
        """Returns the files in the tree, including generated ones, that `path` includes directly."""
        key = (path, tuple(include_dirs))
        if key not in self.direct_includes:
            paths = []
            for name in INCLUDE.findall(self.read_bytes(path).decode(errors="replace")):
                for directory in [os.path.dirname(path), *include_dirs]:
                    candidate = os.path.normpath(os.path.join(directory, name))
                    if candidate.startswith(self.tree.root + os.sep) and os.path.isfile(candidate):
                        paths.append(candidate)
                        break
            self.direct_includes[key] = paths  # Publish only the complete list, because other threads read it.
        return self.direct_includes[key]

    def include_closure(self, file, include_dirs):
        """Returns `file` and all files that it includes transitively, sorted."""
        seen, pending = {file}, [file]
        while pending:
            for path in self.includes_of(pending.pop(), include_dirs):
                if path not in seen:
                    seen.add(path)
                    pending.append(path)
        return sorted(seen)

    def includers(self, header):
        """Returns the sources that include `header`. Sources in the header's own directory come first."""
        header_path = os.path.join(self.tree.root, header)
        sources = [path for path, command in self.commands.items()
                   if header_path in self.include_closure(command.file, command.include_dirs)]
        return sorted(sources, key=lambda path: (os.path.dirname(path) != os.path.dirname(header), path))

    def digest(self, salt, file, command):
        """Returns a cache key that covers `file`, its includes, its command, and `salt`, which identifies the check."""
        arguments = [argument for argument in command.arguments if argument != command.file]
        hasher = hashlib.sha256((salt + "\n".join(arguments)).replace(self.tree.root, "").encode())
        for path in self.include_closure(file, command.include_dirs):
            hasher.update(os.path.relpath(path, self.tree.root).encode() + b"\0" + self.read_bytes(path))
        return hasher.hexdigest()


class result_cache:
    """An on-disk cache of diagnostics, keyed by a digest of the check's inputs."""

    def __init__(self, directory):
        self.directory = directory
        os.makedirs(directory, exist_ok=True)

    def get(self, digest):
        try:
            with open(os.path.join(self.directory, digest), encoding="utf-8") as file:
                return [tuple(diagnostic) for diagnostic in json.load(file)]
        except FileNotFoundError:
            return None

    def put(self, digest, diagnostics):
        path = os.path.join(self.directory, digest)
        with open(path + ".new", "w", encoding="utf-8") as file:
            json.dump(diagnostics, file)
        os.replace(path + ".new", path)


def add_options(parser):
    parser.add_argument("--build", default="build/tidy",
                        help="the directory that contains compile_commands.json (default: build/tidy)")
    parser.add_argument("--jobs", type=int, default=os.cpu_count(),
                        help="the number of parallel jobs (default: the number of cores)")
    parser.add_argument("--seconds", type=float, default=0,
                        help="start no more jobs after this many seconds, and fail if files remain unchecked")


def check_in_parallel(batches, check_batch, options, findings):
    """Runs `check_batch` on all batches in parallel, and reports the (path, line, message) tuples that it returns."""
    started = last_report = time.monotonic()
    diagnostics, processed, skipped, total = set(), 0, 0, sum(map(len, batches))

    def run_batch(batch):
        if options.seconds and time.monotonic() - started > options.seconds:
            return None
        return check_batch(batch)

    with concurrent.futures.ThreadPoolExecutor(options.jobs) as pool:
        for batch, result in zip(batches, pool.map(run_batch, batches)):
            processed += len(batch)
            skipped += len(batch) * (result is None)
            diagnostics |= set(result or [])
            if time.monotonic() - last_report > 30:
                last_report = time.monotonic()
                print(f"{findings.checker}: {processed} of {total} files after {last_report - started:.0f} s",
                      file=sys.stderr, flush=True)
    for path, line, message in sorted(diagnostics):
        findings.add(path, line, message)
    if skipped:
        findings.add("tools/dev/check", None, f"{skipped} files were not checked within {options.seconds:.0f} s")
