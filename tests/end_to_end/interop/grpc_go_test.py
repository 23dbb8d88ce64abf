"""Runs gRPC's interoperability suite: the client of grpc-go calls its own server through a gateway and `troupe attach`.

usage: grpc_go_test.py DIRECTORY

Debian's golang-google-grpc-dev lacks these two programs, so the test takes them from its source package. They stay in
DIRECTORY for the next run.
"""

import os
import shutil
import socket
import subprocess
import sys
from pathlib import Path

import harness

CASES = ["empty_unary", "large_unary", "client_streaming", "server_streaming", "ping_pong", "empty_stream",
         "timeout_on_sleeping_server", "cancel_after_begin", "cancel_after_first_response", "status_code_and_message",
         "special_status_message", "custom_metadata", "unimplemented_method", "unimplemented_service"]
DIRECTORY, GO_LIBRARIES, GRPC = Path(sys.argv[1]).resolve(), Path("/usr/share/gocode"), "google.golang.org/grpc"
PROTO = DIRECTORY / "src" / GRPC / "interop/grpc_testing/test.proto"


def download_source():
    """Returns the directory of the source package. apt uses lists of its own, so the system stays as it is."""
    scratch = harness.SCRATCH / "apt"
    (scratch / "lists/partial").mkdir(parents=True)
    targets = subprocess.run(["apt-get", "indextargets", "--format", "deb-src $(REPO_URI) $(RELEASE) main",
                              "Label: Debian"], capture_output=True, text=True).stdout
    (scratch / "sources.list").write_text("\n".join(set(targets.splitlines())))
    apt = ["apt-get", f"-oDir::Etc::sourcelist={scratch}/sources.list", "-oDir::Etc::sourceparts=/nonexistent",
           f"-oDir::State::lists={scratch}/lists", f"-oDir::Cache={scratch}"]
    for command in (["update"], ["source", "--download-only", "golang-google-grpc"]):
        if subprocess.run(apt + command, cwd=scratch).returncode != 0:
            print("skipped: apt cannot download the source of golang-google-grpc")
            sys.exit(harness.SKIPPED)
    subprocess.run(["tar", "xf", next(scratch.glob("*.orig.tar.*"))], cwd=scratch, check=True)
    return next(scratch.glob("*/interop")).parent


def build_programs():
    def go_build(*packages):
        subprocess.run(["go", "build", "-o", f"{DIRECTORY}/bin/", *packages], check=True, env=os.environ | {
            "GO111MODULE": "off", "CGO_ENABLED": "0", "GOCACHE": DIRECTORY / "cache",
            "GOPATH": f"{DIRECTORY}:{GO_LIBRARIES}"})

    shutil.copytree(GO_LIBRARIES / "src" / GRPC, DIRECTORY / "src" / GRPC, dirs_exist_ok=True)
    shutil.copytree(download_source() / "interop", PROTO.parents[1], dirs_exist_ok=True)
    # The generated code in the source package needs version 1.4 of Go's protobuf library, but Debian 12 prefers 1.3.
    library = (GO_LIBRARIES / "src/github.com/golang/protobuf/proto").glob("*.go")
    if not any("ProtoPackageIsVersion4" in source.read_text() for source in library):
        go_build("github.com/golang/protobuf/protoc-gen-go")
        subprocess.run(["protoc", f"--plugin={DIRECTORY}/bin/protoc-gen-go", "--go_out=paths=source_relative:.",
                        PROTO.name], cwd=PROTO.parent, check=True)
    go_build(f"{GRPC}/interop/server", f"{GRPC}/interop/client")


def find_free_port():
    with socket.create_server(("", 0)) as listener:
        return listener.getsockname()[1]


harness.require(programs=["troupe-attach", "go", "protoc", "apt-get"])
if not (GO_LIBRARIES / "src" / GRPC).is_dir():
    print("skipped: not installed: golang-google-grpc-dev (see tools/test --all)")
    sys.exit(harness.SKIPPED)
if not (DIRECTORY / "bin/client").exists():
    build_programs()

cluster, port = harness.Cluster(), find_free_port()
harness.start_process([DIRECTORY / "bin/server", f"--port={port}"])
node = cluster.start_node("attach", "troupe", "attach", f"127.0.0.1:{port}", "--expose",
                          "--proto", PROTO, "-I", PROTO.parent)
node.read_address()
cluster.replicas.append(node)
# Two cases expect the message of an UNKNOWN error, which a public gateway hides.
gateway = cluster.start_gateway("--gateway.error_detail", "full",
                                "--gateway.allowed_metadata", "x-grpc-test-*", "--gateway.allow_anonymous", "true",
                                service="grpc.testing.TestService")
client = [DIRECTORY / "bin/client", "--server_host=127.0.0.1", f"--server_port={gateway.address.partition(':')[2]}"]
failed = [case for case in CASES
          if subprocess.run([*client, f"--test_case={case}"], timeout=harness.TIMEOUT).returncode]
print(f"{len(CASES) - len(failed)} of {len(CASES)} cases passed", *failed)
sys.exit(bool(failed))
