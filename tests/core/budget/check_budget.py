#!/usr/bin/env python3
"""Measures the figures of budget.toml in a build, and fails if they differ from that file.

usage: check_budget.py BUILD_DIR
"""

import re
import shutil
import subprocess
import sys
import tempfile
import tomllib
from pathlib import Path

BUDGET = Path(__file__).with_name("budget.toml")
CORE = BUDGET.parents[3] / "framework/core"
TOLERANCE = {"interface": 0, "size": 0.03, "instructions_per_call": 0.03, "instructions_per_record": 0.03}
UPPER_BOUNDS = {"wake_ups_per_call", "shapes"}  # the sections that have no tolerance, because they depend on timing
CALLS = 6400


def output_of(*command):
    return subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout


def measure_interface(build, prefix):
    libraries = re.findall(r'"(runtime_\w+)"', (build / "framework/cmake_install.cmake").read_text())
    for component in {*libraries, "development"}:
        output_of("cmake", "--install", build, "--component", component, "--prefix", prefix)
    option_tables = re.findall(r"^\| Option \|.*\n.*\n((?:\|.*\n)+)", output_of(build / "bin/troupe", "options"),
                               re.MULTILINE)
    return {
        "options": sum(table.count("\n") for table in option_tables),
        "installed_headers": sum(path.is_file() and path.suffix != ".capnp" for path in prefix.glob("include/**/*")),
        "exported_symbols": sum(output_of("nm", "--dynamic", "--defined-only", library).count("\n")
                                for library in prefix.rglob("*.so")),
    }


def measure_instructions(profile, program, *arguments):
    """Subtracts a short run from a longer one, which cancels out startup, warm-up and shutdown."""
    def count(calls):
        output_of("valgrind", "--quiet", "--tool=callgrind", f"--callgrind-out-file={profile}",
                  program, str(calls), *arguments)
        return int(re.search(r"^totals: (\d+)", profile.read_text(), re.MULTILINE)[1])

    return round((count(2 * CALLS) - count(CALLS)) / CALLS)


def measure_wake_ups(build):
    return {f"{handler}_{name}": float(value) for handler in ("plain", "on_thread")
            for name, value in zip(("sleeps", "packets"), output_of(build / "bin/budget_wake_ups", handler).split())}


def compare(measured, recorded):
    """Prints each figure, and returns whether all match."""
    all_match = True
    for section, figures in measured.items():
        for name, value in figures.items():
            expected = recorded[section][name]
            if value <= expected if section in UPPER_BOUNDS else abs(value - expected) <= TOLERANCE[section] * expected:
                print(f"{section}.{name} is {value} (recorded: {expected})")
                continue
            all_match = False
            change, remedy = ("rose", "undo the growth, or raise") if value > expected else ("fell", "lower")
            print(f"{section}.{name} {change} from {expected} to {value}; {remedy} the figure in {BUDGET}")
    return all_match


def main():
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    if not shutil.which("valgrind"):
        sys.exit("valgrind is not installed; run this test with `tools/test --preset release -L budget`")
    build = Path(sys.argv[1]).resolve()
    with tempfile.TemporaryDirectory() as scratch:
        profile, calls = Path(scratch, "profile"), build / "bin/budget_calls"
        measured = {
            "interface": measure_interface(build, Path(scratch, "prefix")),
            "size": {"core_lines": sum(path.read_text().count("\n") for path in CORE.rglob("*.[ch]pp"))},
            "wake_ups_per_call": measure_wake_ups(build),
            "instructions_per_call": {
                "1_in_flight": measure_instructions(profile, calls, "1", "values"),
                "64_in_flight": measure_instructions(profile, calls, "64", "values"),
                "64_in_flight_zero_copy": measure_instructions(profile, calls, "64", "zero-copy"),
            },
            "instructions_per_record": {
                direction: measure_instructions(profile, build / "bin/budget_conversions", direction)
                for direction in ("to_json", "from_json", "to_protobuf", "from_protobuf")},
            "shapes": {name: float(value)
                       for name, value in map(str.split, output_of(build / "bin/budget_shapes").splitlines())},
        }
    sys.exit(0 if compare(measured, tomllib.loads(BUDGET.read_text())) else 1)


if __name__ == "__main__":
    main()
