"""Checks that probe.proto, from which the other tests generate their stubs, is what `troupe idl proto` writes."""

import subprocess

import harness

subprocess.run(["troupe", "idl", "proto", harness.HERE / "probe.capnp", "--out", harness.SCRATCH], check=True)
subprocess.run(["diff", "-u", harness.HERE / "probe.proto", harness.SCRATCH / "interop/probe.proto"], check=True)
