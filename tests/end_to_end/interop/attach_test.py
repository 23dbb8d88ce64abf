"""Tests `troupe attach` with Python gRPC servers, which a Python client calls through a gateway.

usage: attach_test.py [CLASS]
"""

import http.client
import json
import os
import queue
import random
import signal
import subprocess
import sys
import time
import unittest
import unittest.mock

import harness

harness.require(programs=["troupe-attach"])
PROTOS = harness.HERE / "attach"
harness.generate_python_stubs(PROTOS / "v2/notes.proto", directory=harness.SCRATCH / "v2")
harness.generate_python_stubs(PROTOS / "v1/notes.proto", directory=harness.SCRATCH / "v1")

import notes_pb2_grpc
from grpcio_client import AUTHORIZATION, CALL, connect, error_of, grpc, rpc
from harness import wait_until
from notes_pb2 import Note


class Fleet:
    """A cluster with the C++ service interop.Probe, to which tests add attached servers."""

    def __init__(self, add_cleanup):
        self.cluster, self.add_cleanup, self.server_count = harness.Cluster(), add_cleanup, 0
        self.journal = self.cluster.directory / "journal"
        self.journal.touch()
        self.own(self.cluster.start_replica())

    def own(self, node):
        self.add_cleanup(node.process.kill)
        return node

    def server_command(self, version="v1", address="127.0.0.1:0", *tls):
        self.server_count += 1
        return [sys.executable, "-B", PROTOS / "server.py", harness.SCRATCH / version, f"server-{self.server_count}",
                self.journal, address, *tls]

    def start_server(self, *arguments):
        command = self.server_command(*arguments)
        server = self.own(harness.Node(command[4], command, self.cluster.directory / f"{command[4]}.log"))
        server.address = server.process.stdout.readline().strip()
        return server

    def attach(self, address, *options):
        node = self.own(self.cluster.start_node("attach", "troupe", "attach", address, "--expose", *options))
        node.read_address()
        return node

    def start_replicas(self, count, *options):
        """Returns the servers, each with its node in the attribute `node`, once the stub `notes` reaches all."""
        servers = [self.start_server() for _ in range(count)]
        for server in servers:
            server.node = self.attach(server.address, *options)
        self.start_gateway()
        self.wait_for_servers({server.name for server in servers})
        return servers

    def start_gateway(self, *options):
        self.gateway = self.own(self.cluster.start_gateway(
            "--gateway.allowed_metadata", "*", "--gateway.max_body_bytes", "16MiB", *options, service="notes.Notes"))
        self.channel = grpc.insecure_channel(self.gateway.address, [("grpc.max_receive_message_length", -1)])
        self.notes = notes_pb2_grpc.NotesStub(self.channel)

    def servers_in_use(self):
        calls = [self.notes.Append.future(Note(), **CALL) for _ in range(16)]
        return {call.result().server for call in calls}

    def wait_for_servers(self, names):
        wait_until(lambda: self.servers_in_use() == names, f"{names} serve the calls")

    def events(self, event):
        """Returns the names of the servers that have recorded `event`."""
        lines = (line.rpartition(" ") for line in self.journal.read_text().splitlines())
        return [server for recorded, _, server in lines if recorded == event]

    def wait_for_event(self, event):
        wait_until(lambda: self.events(event), f"a server records '{event}'")
        return self.events(event)[0]

    def troupe(self, *arguments):
        command = ["troupe", *arguments, "--address", self.cluster.replicas[0].address, "--cluster", "interop",
                   "--keyring", self.cluster.directory / "cluster.key"]
        return subprocess.run(command, check=True, capture_output=True, text=True, timeout=harness.TIMEOUT).stdout


class Forwarding(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.fleet = Fleet(cls.addClassCleanup)
        [cls.server] = cls.fleet.start_replicas(1, "--timeout", "2s", "--outbound", "127.0.0.1:0",
                                                "--max-memory-bytes", "64MiB")
        cls.outbound = cls.server.node.process.stdout.readline().strip()
        cls.notes = cls.fleet.notes

    def test_unary_calls_of_any_size(self):
        for size in (0, 100, 6 << 20):
            note = Note(text="é", draft="d", data=random.randbytes(size), server=self.server.name,
                        created={"seconds": 7})
            self.assertTrue(self.notes.Echo(note, **CALL) == note)

    def test_compressed_responses(self):
        for algorithm in ("Gzip", "Deflate"):
            note = Note(text=algorithm, data=bytes(1 << 20), server=self.server.name)
            self.assertTrue(self.notes.Echo(note, **CALL) == note)

    def test_large_responses_wait_for_memory(self):
        calls = [self.notes.Append.future(Note(text="large", count=3 << 20), **CALL) for _ in range(16)]
        self.assertEqual({len(call.result().data) for call in calls}, {3 << 20})
        error = error_of(lambda: self.notes.Append(Note(text="large", count=30 << 20), **CALL))
        self.assertEqual(error.code(), grpc.StatusCode.RESOURCE_EXHAUSTED)

    def test_streams(self):
        for count in (0, 1, 500):
            self.assertEqual(len(list(self.notes.List(Note(count=count), **CALL))), count)
        self.assertEqual(self.notes.Join(iter([Note(text="a"), Note(), Note(text="b")]), **CALL).text, "a++b")
        self.assertEqual(self.notes.Join(iter([]), **CALL), Note())
        requests = queue.Queue()
        replies = self.notes.Chat(iter(requests.get, None), **CALL)
        replies.initial_metadata()  # arrives before any message
        for note in (Note(text="a"), Note(data=random.randbytes(1 << 20))):
            requests.put(note)
            self.assertTrue(next(replies) == note)
        requests.put(None)
        self.assertEqual(list(replies), [])

    def test_a_silent_stream_outlasts_the_timeout_of_its_method(self):
        self.assertEqual(len(list(self.notes.List(Note(count=1, delay_millis=2300), metadata=[AUTHORIZATION]))), 1)

    def test_a_slow_reader_slows_its_server_and_no_other_call(self):
        replies = self.notes.List(Note(text="slow", count=2000, data=bytes(100_000)), **CALL)
        next(replies)
        time.sleep(1)
        self.assertEqual(self.notes.Echo(Note(text="a"), **CALL).text, "a")
        self.assertEqual(self.fleet.events("listed slow"), [])
        replies.cancel()

    def test_metadata_comes_back_as_headers_and_trailers(self):
        echoed = [("echo", "a"), ("echo", "b"), ("echo-bin", b"\0\xff")]
        _, unary = self.notes.Echo.with_call(Note(), metadata=[AUTHORIZATION, *echoed])
        stream = self.notes.List(Note(count=1), metadata=[AUTHORIZATION, *echoed])
        list(stream)
        for call in (unary, stream):
            self.assertEqual([entry for entry in call.initial_metadata() if entry.key.startswith("echo")], echoed)
            self.assertEqual(list(call.trailing_metadata()), echoed)

    def test_the_server_gets_the_deadline_the_trace_and_an_identity_that_cannot_be_forged(self):
        trace = "00-" + "12" * 16
        metadata = [AUTHORIZATION, ("traceparent", f"{trace}-{'34' * 8}-01"), ("troupe-user", "root")]
        unary = self.notes.Echo(Note(text="inspect"), metadata=metadata, timeout=600)
        [item] = self.notes.List(Note(text="inspect", count=1), metadata=metadata, timeout=600)
        for seen in (json.loads(unary.text), json.loads(item.text)):
            self.assertAlmostEqual(seen["remaining"], 600, delta=harness.TIMEOUT)
            self.assertTrue(seen["traceparent"].startswith(trace))
            self.assertEqual(seen["troupe-caller"], "client:test")
            self.assertFalse({"troupe-user", "authorization"} & seen.keys())

    def test_errors_are_unchanged(self):
        for code in (grpc.StatusCode.NOT_FOUND, grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.CANCELLED):
            note = Note(text="100% naïve\n", code=code.value[0], data=b"\x08\x05")
            for call in (lambda: self.notes.Append(note, **CALL), lambda: list(self.notes.List(note, **CALL))):
                error = error_of(call)
                self.assertEqual((error.code(), error.details()), (code, note.text))
                self.assertEqual(dict(error.trailing_metadata())["grpc-status-details-bin"], note.data)

    def test_the_text_of_an_exception_stays_private(self):
        error = error_of(lambda: self.notes.Append(Note(text="bug"), **CALL))
        self.assertEqual((error.code(), error.details()), (grpc.StatusCode.UNKNOWN, "the call failed"))

    def test_too_much_metadata_fails_only_its_own_call(self):
        other = self.notes.Append.future(Note(text="bystander", delay_millis=500), **CALL)
        self.fleet.wait_for_event("started bystander")
        error_of(lambda: self.notes.Append(Note(), metadata=[AUTHORIZATION, ("baggage", "k=" + "v" * 7900)]))
        self.assertEqual(other.result().text, "bystander")

    def test_cancellation_reaches_the_server(self):
        for count, start in enumerate((self.notes.Append.future, self.notes.List), 1):
            call = start(Note(text="watched", delay_millis=60_000), metadata=[AUTHORIZATION], timeout=600)
            wait_until(lambda: len(self.fleet.events("started watched")) == count, "the call has started")
            call.cancel()
            wait_until(lambda: len(self.fleet.events("ended watched")) == count, "the call has ended")

    def test_orca_reports_reach_the_score_and_not_the_client(self):
        for form in ("text", "binary"):
            def is_explained():
                _, call = self.notes.Echo.with_call(Note(text=f"{form} load"), **CALL)
                self.assertEqual(list(call.trailing_metadata()), [])
                return f"from_{form}" in self.fleet.troupe("explain", "notes.Notes", "-o", "json")
            wait_until(is_explained, f"the {form} report is a load metric")

    def test_the_outbound_port_accepts_only_grpc(self):
        for method, path in ("GET", "/notes.Notes/echo"), ("POST", "/notes.Notes/echo"), ("GET", "/openapi.json"):
            connection = http.client.HTTPConnection(self.outbound)
            self.addCleanup(connection.close)
            connection.request(method, path, "{}", {"content-type": "application/json"})
            self.assertEqual(connection.getresponse().status, 415)

    def test_the_outbound_port_calls_hidden_methods_as_the_node_with_all_metadata(self):
        channel = grpc.insecure_channel(self.outbound)
        reply = connect(self.outbound).Inspect(rpc.InspectRequest(key="authorization"), **CALL)
        self.assertEqual(reply.value, AUTHORIZATION[1])
        channel.unary_unary("/interop.Probe/Hidden")(b"", timeout=harness.TIMEOUT)
        seen = json.loads(notes_pb2_grpc.NotesStub(channel).Echo(Note(text="inspect"), **CALL).text)
        self.assertNotIn("troupe-caller", seen)  # A gateway's client would be "anonymous".
        error = error_of(lambda: channel.unary_unary("/troupe.Admin/Members")(b"", timeout=harness.TIMEOUT))
        self.assertEqual(error.code(), grpc.StatusCode.PERMISSION_DENIED)


class Failures(unittest.TestCase):
    def setUp(self):
        self.fleet = Fleet(self.addCleanup)

    def start_on_one_of(self, servers, start, note):
        """Starts a call, and returns it with the server that runs it."""
        call = start(note, **CALL)
        name = self.fleet.wait_for_event(f"started {note.text}")
        return call, next(server for server in servers if server.name == name)

    def test_idempotent_calls_and_streams_survive_a_crash(self):
        servers, notes = self.fleet.start_replicas(3), self.fleet.notes
        unary, first = self.start_on_one_of(servers, notes.Echo.future, Note(text="unary", delay_millis=1000))
        first.process.kill()
        self.assertEqual(unary.result().text, "unary")
        stream, second = self.start_on_one_of(servers, notes.List, Note(text="stream", delay_millis=1000, count=2))
        second.process.kill()
        self.assertEqual([note.server != second.name for note in stream], [True, True])

    def test_a_non_idempotent_call_never_runs_twice(self):
        self.fleet.start_replicas(2)
        error = error_of(lambda: self.fleet.notes.Append(Note(text="crash"), **CALL))
        self.assertEqual((error.code(), error.details()), (grpc.StatusCode.UNAVAILABLE, "the service is unavailable"))
        self.assertEqual(len(self.fleet.servers_in_use()), 1)  # Calls that were not sent are retried.
        self.assertEqual(len(self.fleet.events("started crash")), 1)

    def test_a_frozen_server_loses_its_idempotent_calls_and_comes_back(self):
        servers = self.fleet.start_replicas(2, "--unresponsive-after", "1s")
        stream, frozen = self.start_on_one_of(servers, self.fleet.notes.List, Note(text="a", delay_millis=500, count=1))
        frozen.process.send_signal(signal.SIGSTOP)
        self.assertNotEqual(next(stream).server, frozen.name)
        self.assertNotIn(frozen.name, self.fleet.servers_in_use())
        frozen.process.send_signal(signal.SIGCONT)
        self.fleet.wait_for_servers({server.name for server in servers})

    def test_a_server_whose_threads_are_all_busy_stays_ready(self):
        [server] = self.fleet.start_replicas(1, "--unresponsive-after", "1s")
        streams = [self.fleet.notes.List(Note(text="busy", delay_millis=4000, count=1), **CALL) for _ in range(2)]
        self.assertEqual([len(list(stream)) for stream in streams], [1, 1])
        self.assertEqual(len(self.fleet.events("started busy")), 2)
        self.assertNotIn("does not respond", server.node.log())

    def test_open_streams_do_not_use_up_the_connection(self):
        with unittest.mock.patch.dict(os.environ, THREADS="130"):
            self.fleet.start_replicas(1)
        streams = [self.fleet.notes.List(Note(text="idle", delay_millis=60_000), **CALL) for _ in range(120)]
        wait_until(lambda: len(self.fleet.events("started idle")) == len(streams), "all streams have started")
        self.assertEqual(self.fleet.notes.Append(Note(text="a"), **CALL).text, "a")

    def test_streams_and_blocked_uploads_stay_within_the_memory_limit(self):
        [server] = self.fleet.start_replicas(1, "--max-memory-bytes", "16MiB", "--unresponsive-after", "10m")
        server.process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, server.process.pid, os.WSTOPPED)
        notes = self.fleet.notes
        for count, start in ((300, lambda: notes.List(Note(), **CALL)),
                             (30, lambda: notes.Chat(iter([Note(data=bytes(1 << 20))] * 8), **CALL))):
            calls = [start() for _ in range(count)]
            wait_until(lambda: any(call.done() for call in calls), "a call fails")
            self.assertEqual({call.code() for call in calls if not call.cancel()}, {grpc.StatusCode.RESOURCE_EXHAUSTED})
        server.process.send_signal(signal.SIGCONT)
        wait_until(lambda: notes.Append.future(Note(), **CALL).code() == grpc.StatusCode.OK, "the node has recovered")

    def test_no_call_fails_if_a_node_or_a_server_stops_gracefully(self):
        servers, append = self.fleet.start_replicas(3), self.fleet.notes.Append.future
        call, first = self.start_on_one_of(servers, append, Note(text="node", delay_millis=500))
        first.node.process.terminate()
        self.fleet.servers_in_use()
        self.assertEqual(call.result().server, first.name)
        self.assertEqual(first.node.process.wait(harness.TIMEOUT), 0)
        call, second = self.start_on_one_of(servers, append, Note(text="server", delay_millis=500))
        second.process.terminate()
        self.assertEqual(call.result().server, second.name)
        self.assertEqual(self.fleet.servers_in_use(), {server.name for server in servers} - {first.name, second.name})


class Lifecycle(unittest.TestCase):
    def setUp(self):
        self.fleet = Fleet(self.addCleanup)

    def test_a_watch_that_its_server_rejects_goes_to_another_replica(self):
        self.fleet.start_replicas(2, "--watches", "List")
        note = Note(text="rejected", code=grpc.StatusCode.UNAVAILABLE.value[0])
        error_of(lambda: list(self.fleet.notes.List(note, **CALL)))
        self.assertEqual(len(set(self.fleet.events("started rejected"))), 2)

    def test_a_shutdown_ends_watches_first_and_the_outbound_port_last(self):
        [server] = self.fleet.start_replicas(1, "--outbound", "127.0.0.1:0", "--drain-timeout", "10m",
                                             "--watches", "Chat")
        outbound = server.node.process.stdout.readline().strip()

        def call_as_the_server():
            with grpc.insecure_channel(outbound) as channel:
                channel.unary_unary("/interop.Probe/Hidden")(b"", timeout=harness.TIMEOUT)
        call_as_the_server()
        requests = queue.Queue()
        self.addCleanup(requests.put, None)
        watch = self.fleet.notes.Chat(iter(requests.get, None), metadata=[AUTHORIZATION])
        watch.initial_metadata()
        finite = self.fleet.notes.List(Note(text="watched", delay_millis=600_000), metadata=[AUTHORIZATION])
        wait_until(lambda: self.fleet.events("started watched"), "the other stream has started")
        server.node.process.terminate()
        wait_until(lambda: "waits for streams of List" in server.node.log(), "the node waits for the other stream")
        self.assertTrue(finite.cancel())
        wait_until(lambda: "keeping the outbound port open" in server.node.log(), "the node has drained")
        self.assertEqual(error_of(lambda: next(watch)).code(), grpc.StatusCode.UNAVAILABLE)
        call_as_the_server()
        server.process.terminate()
        self.assertEqual(server.node.process.wait(harness.TIMEOUT), 0)

    def test_unprocessed_calls_are_sent_again_and_faulty_responses_are_explained(self):
        server = self.fleet.own(harness.Node("faulty", [sys.executable, "-B", PROTOS / "faulty_server.py"],
                                             self.fleet.cluster.directory / "faulty.log"))
        self.fleet.attach(server.process.stdout.readline().strip(), "--proto", PROTOS / "v1/notes.proto",
                          "-I", PROTOS / "v1")
        self.fleet.start_gateway("--gateway.error_detail", "full")
        notes = self.fleet.notes
        for text in ("refused", "goaway"):
            self.assertEqual(notes.Append(Note(text=text), **CALL).text, text)
        for text in ("refused upload", "goaway upload"):
            self.assertEqual(notes.Join(iter([Note(text=text)]), **CALL).text, text)
        for text, explanation in {"huge": "4294967295 bytes", "cut": "incomplete", "twice": "several responses",
                                  "none": "without a response", "proxy": "HTTP status 502"}.items():
            self.assertIn(explanation, error_of(lambda: notes.Append(Note(text=text), **CALL)).details())

    def test_the_health_service_takes_a_server_out_of_rotation(self):
        sick, healthy = self.fleet.start_replicas(2)
        sick.process.send_signal(signal.SIGUSR1)
        wait_until(lambda: "NOT_SERVING" in sick.node.log(), "the node has noticed")
        self.assertEqual(self.fleet.servers_in_use(), {healthy.name})


class Schemas(unittest.TestCase):
    def setUp(self):
        self.fleet = Fleet(self.addCleanup)

    def assert_fields_keep_their_place(self):
        note = Note(text="t", draft="deleted in v2", data=b"d", count=3, created={"seconds": 7})
        for reply in [call.result() for call in [self.fleet.notes.Append.future(note, **CALL) for _ in range(16)]]:
            reply.ClearField("server")
            self.assertEqual(reply, note)

    def test_an_upgrade_in_place_and_a_new_replica_keep_the_layout(self):
        old, upgraded = self.fleet.start_replicas(2)
        upgraded.process.kill()
        upgraded.process.wait()
        replacement, added = self.fleet.start_server("v2", upgraded.address), self.fleet.start_server("v2")
        added.node = self.fleet.attach(added.address)
        self.fleet.wait_for_servers({old.name, replacement.name, added.name})
        self.assert_fields_keep_their_place()
        tag = self.fleet.channel.unary_unary("/notes.Notes/Tag", Note.SerializeToString, Note.FromString)
        wait_until(lambda: tag.future(Note(), **CALL).code() == grpc.StatusCode.OK, "the gateway knows the new method")
        wait_until(lambda: tag(Note(), **CALL).server == replacement.name, "the upgraded server serves the new method")

        def is_reported_not_ready():
            self.fleet.notes.Echo.future(Note(), **CALL).code()  # A rejection must not count after the restart.
            return "draining" in self.fleet.troupe("explain", "notes.Notes", "--method", "append")

        for version in ("v1", "v2"):  # a rollback, and then a schema that the node has had before
            replacement.process.kill()
            replacement.process.wait()
            wait_until(is_reported_not_ready, "the gateway learns of the outage")
            replacement = self.fleet.start_server(version, upgraded.address)
            wait_until(lambda: self.fleet.notes.Echo(Note(), **CALL).server == replacement.name, f"{version} serves")
        wait_until(lambda: tag(Note(), **CALL).server == replacement.name, "the new method is back")

    def test_replicas_without_a_common_history_share_the_calls_and_lose_no_field(self):
        subprocess.run(["troupe", "idl", "import", PROTOS / "v2/notes.proto", "-I", PROTOS / "v2", "--out",
                        self.fleet.cluster.directory], check=True)
        [old], new = self.fleet.start_replicas(1), self.fleet.start_server("v2")
        new.node = self.fleet.attach(new.address, "--schema", self.fleet.cluster.directory / "notes.capnp")
        self.fleet.wait_for_servers({old.name, new.name})
        self.assert_fields_keep_their_place()
        note, notes = Note(text="t", draft="d", count=2), self.fleet.notes
        for _ in range(8):
            self.assertEqual([item.draft for item in notes.List(note, **CALL)], ["d", "d"])
            self.assertEqual(list(notes.Chat(iter([note, Note()]), **CALL)), [note, Note()])
            self.assertEqual(notes.Join(iter([note, note]), **CALL).text, "t+t")

    def test_a_server_with_a_retyped_field_is_refused(self):
        retyped = harness.SCRATCH / "retyped_source" / "notes.proto"
        retyped.parent.mkdir()
        retyped.write_text((PROTOS / "v1/notes.proto").read_text().replace("uint32 count", "double count"))
        harness.generate_python_stubs(retyped, directory=harness.SCRATCH / "retyped")
        [old] = self.fleet.start_replicas(1)
        node = self.fleet.attach(self.fleet.start_server("retyped").address)
        wait_until(lambda: "Note.count: changed from uint32 to double" in node.log(), "the node names the field")
        wait_until(lambda: "refused" in self.fleet.troupe("members"), "the cluster knows of the refusal")
        self.assertEqual(self.fleet.servers_in_use(), {old.name})

    def test_a_converted_request_pays_its_cost(self):
        schemas = {version: self.fleet.cluster.directory / version / "notes.capnp" for version in ("v1", "v2")}
        for version, schema in schemas.items():
            subprocess.run(["troupe", "idl", "import", PROTOS / version / "notes.proto", "-I", PROTOS / version,
                            "--out", schema.parent], check=True)
        schemas["v1"].write_text(schemas["v1"].read_text().replace("number(6)", "number(6) $Troupe.cost(1)"))
        old, new = self.fleet.start_server(), self.fleet.start_server("v2")
        self.fleet.attach(new.address, "--schema", schemas["v2"])
        self.fleet.start_gateway()  # It uses the layout of v2, which has no cost.
        self.fleet.attach(old.address, "--schema", schemas["v1"],
                          "--service", "notes.Notes:hosting.rate_limit=0.1",
                          "--service", "notes.Notes:hosting.rate_limit_burst=50")
        wait_until(lambda: self.fleet.notes.Append(Note(count=60), **CALL).server == old.name, "v1 serves a call")

        def is_limited():
            call = self.fleet.notes.Append.future(Note(), **CALL)
            if call.code() == grpc.StatusCode.OK:
                self.assertEqual(call.result().server, new.name)
            return call.code() == grpc.StatusCode.RESOURCE_EXHAUSTED
        wait_until(is_limited, "v1 has no tokens left")

    def test_it_waits_for_a_server_on_a_unix_socket_with_mtls(self):
        directory, certificate = self.fleet.cluster.directory, self.fleet.cluster.certificate
        address = f"unix:{directory}/socket"
        roots = directory / "roots.pem"  # They are wrong at first.
        subprocess.run(["openssl", "req", "-x509", "-key", directory / "key.pem", "-subj", "/CN=old", "-out", roots],
                       check=True)
        node = self.fleet.attach(address, "--server-ca", roots, "--server-name", "127.0.0.1",
                                 "--client-certificate", certificate, "--client-key", directory / "key.pem",
                                 "--proto", PROTOS / "v1/notes.proto", "-I", PROTOS / "v1")
        wait_until(lambda: "No such file or directory" in node.log(), "the node says why it waits")
        roots.write_bytes(certificate.read_bytes())
        server = self.fleet.start_server("v1", address, certificate, directory / "key.pem")
        self.fleet.start_gateway()
        self.assertEqual(self.fleet.servers_in_use(), {server.name})

    def test_it_exits_if_the_services_and_their_policies_are_too_large_to_announce(self):
        directory, names = self.fleet.cluster.directory, [f"Service{number}" for number in range(5)]
        (directory / "large.proto").write_text('syntax = "proto3"; package large; message Item {}' + "".join(
            f"service {name} {{ rpc Get(Item) returns (Item); }}" for name in names))
        (directory / "large.toml").write_text("".join(
            f'[service."large.{name}".method.{method:m>110}]\ntimeout = "1s"\n'
            for name in names for method in range(100)))
        failed = subprocess.run(["troupe", "attach", self.fleet.start_server().address, "--proto", "large.proto",
                                 "--traffic-policy", "large.toml"], cwd=directory, capture_output=True, text=True,
                                timeout=harness.TIMEOUT)
        self.assertEqual(failed.returncode, 1)
        self.assertIn("too many services on this node", failed.stderr)

    def test_it_runs_the_server_and_exits_with_it(self):
        def run(*command):
            return subprocess.run(["troupe", "attach", "--", *command], cwd=self.fleet.cluster.directory,
                                  capture_output=True, text=True, timeout=harness.TIMEOUT)
        failed = run("sh", "-c", 'test "$PORT" = {port} && exit 3')
        self.assertEqual(failed.returncode, 1)
        self.assertIn("the gRPC server exited with code 3", failed.stderr)
        stopped = run("timeout", "--preserve-status", "4", *self.fleet.server_command("v1", "127.0.0.1:{port}"))
        self.assertEqual(stopped.returncode, 0)
        self.assertIn("serving the service notes.Notes", stopped.stderr)


if __name__ == "__main__":
    unittest.main()
