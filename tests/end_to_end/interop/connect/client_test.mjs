// Calls the gateway with Connect's client, in every combination of protocol, encoding and HTTP version.
// ../connect_test.py starts the cluster and runs this file.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { describe, it } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Code, createClient } from "@connectrpc/connect";
import {
  compressionGzip, createConnectTransport, createGrpcTransport, createGrpcWebTransport,
} from "@connectrpc/connect-node";

import { Probe, ProbeTypes_ProblemSchema } from "./probe_pb.js";

const { GATEWAY, TLS_GATEWAY, CERTIFICATE, TOKEN } = process.env;
const headers = { authorization: `Bearer ${TOKEN}` };

async function collect(stream) {
  const messages = [];
  for await (const message of stream) messages.push(message);
  return messages;
}

async function* streamOf(...messages) {
  yield* messages;
}

function isProblem(code, message) {
  return (error) => {
    assert.deepEqual([error.code, error.rawMessage], [code, message]);
    const [problem] = error.findDetails(ProbeTypes_ProblemSchema);
    assert.equal(problem.reason, "requested");
    return true;
  };
}

function testCalls(connect, { httpVersion }) {
  const probe = connect();

  it("makes a unary call", async () => {
    const request = { text: "héllo", data: Uint8Array.of(0, 251, 255), number: -(2n ** 63n) };
    const { text, data, number } = await probe.echo(request, { headers });
    assert.deepEqual({ text, data: Uint8Array.from(data), number }, request);
  });

  it("reads a server stream", async () => {
    const replies = await collect(probe.count({ last: 3n }, { headers }));
    assert.deepEqual(replies.map((reply) => reply.ticks.number), [1n, 2n, 3n]);
  });

  it("sends a client stream", async () => {
    const requests = streamOf({ separator: "-", words: "a" }, { words: "" }, { words: "b" });
    assert.equal((await probe.join(requests, { headers })).text, "a--b");
  });

  if (httpVersion === "2") {
    it("streams in both directions", async () => {
      const [head, item] = await collect(probe.chat(streamOf({ prefix: "re: ", lines: "a" }), { headers }));
      assert.deepEqual([head.greeting, item.replies], ["hello", "re: a"]);
    });
  }

  it("sends and receives large messages with gzip", async () => {
    const compressing = connect({ sendCompression: compressionGzip });
    const text = "x".repeat(300_000);
    assert.ok((await compressing.echo({ text }, { headers })).text === text);
    assert.ok((await compressing.join(streamOf({ words: text }), { headers })).text === text);
  });
}

function testContext(connect, { name }) {
  const probe = connect();

  it("passes the caller, the deadline and metadata to the handler", async () => {
    const options = { headers: { ...headers, tenant: "acme" }, timeoutMs: 3_600_000 };
    const reply = await probe.inspect({ key: "tenant" }, options);
    assert.deepEqual([reply.caller, reply.value], ["client:test", "acme"]);
    assert.ok(reply.remainingMillis > 3_500_000n && reply.remainingMillis <= 3_600_000n);
  });

  it("receives headers and trailers", async () => {
    const received = {};
    await probe.inspect({ key: "tenant" }, {
      headers: { ...headers, tenant: "acme" },
      onHeader: (metadata) => (received.header = metadata.get("echoed")),
      onTrailer: (metadata) => (received.trailer = metadata.get("echoed-bin")),
    });
    assert.deepEqual(received, { header: "acme", trailer: "YWNtZQ" });
  });

  it("cancels the handler", async () => {
    const waitForHandler = async (running) => {
      while (Boolean((await probe.isRunning({ id: name }, { headers })).running) !== running) await sleep(10);
    };
    const controller = new AbortController();
    const call = probe.hold({ id: name }, { headers, signal: controller.signal });
    await waitForHandler(true);
    controller.abort();
    await assert.rejects(call, { code: Code.Canceled });
    await waitForHandler(false);
  });
}

function testErrors(connect) {
  const probe = connect();

  it("receives typed errors", async () => {
    const message = "100% naïve";
    await assert.rejects(probe.fail({ code: Code.NotFound, message }, { headers }), isProblem(Code.NotFound, message));
    await assert.rejects(collect(probe.count({ last: 2n, failAtEnd: true }, { headers })),
      isProblem(Code.Aborted, "no more ticks"));
  });

  it("needs a token", async () => {
    await assert.rejects(probe.echo({}), { code: Code.Unauthenticated });
    await assert.rejects(collect(probe.count({})), { code: Code.Unauthenticated });
  });

  it("cannot call a hidden method", async () => {
    const hidden = { ...Probe.method.echo, name: "Hidden", localName: "hidden" };
    const guessing = connect({}, { ...Probe, methods: [hidden] });
    await assert.rejects(guessing.hidden({}, { headers }), { code: Code.Unimplemented });
  });
}

const protocols = { Connect: createConnectTransport, "gRPC-Web": createGrpcWebTransport, gRPC: createGrpcTransport };
for (const [protocol, createTransport] of Object.entries(protocols)) {
  for (const httpVersion of protocol === "gRPC" ? ["2"] : ["1.1", "2"]) {
    for (const useBinaryFormat of [true, false]) {
      const name = `${protocol} with ${useBinaryFormat ? "protobuf" : "JSON"} over HTTP/${httpVersion}`;
      const connect = (options, service = Probe) => createClient(service,
        createTransport({ baseUrl: `http://${GATEWAY}`, httpVersion, useBinaryFormat, ...options }));
      describe(name, { timeout: 60_000 }, () => {
        for (const addTests of [testCalls, testContext, testErrors]) addTests(connect, { name, httpVersion });

        it("works over TLS", async () => {
          const probe = connect({ baseUrl: `https://${TLS_GATEWAY}`, nodeOptions: { ca: readFileSync(CERTIFICATE) } });
          assert.equal((await probe.echo({ text: "hi" }, { headers })).text, "hi");
        });
      });
    }
  }
}

it("calls a read-only method with GET", async () => {
  const baseUrl = `http://${GATEWAY}`;
  for (const useBinaryFormat of [true, false]) {
    const transport = createConnectTransport({ baseUrl, httpVersion: "1.1", useBinaryFormat, useHttpGet: true });
    const probe = createClient(Probe, transport);
    const reply = await probe.inspect({ key: "tenant" }, { headers: { ...headers, tenant: "acme" }, timeoutMs: 9000 });
    assert.equal(reply.value, "acme");
  }
});
