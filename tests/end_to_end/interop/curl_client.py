"""Runs curl, and parses what it received."""

import json
import subprocess
import types

import harness

harness.require(programs=["curl"])


def curl_command(url, *options, token=harness.TOKEN):
    return ["curl", "--silent", "--show-error", "--max-time", str(harness.TIMEOUT),
            "-H", f"Authorization: Bearer {token}", *options, url]


def curl(url, *options, body=None, content_type="application/json", token=harness.TOKEN):
    """Makes a request, which is a POST if it has a `body`, and fails unless curl succeeds.

    Returns an object with the `body`, the `headers` and trailers by lowercase name, and curl's `--write-out` variables.
    """
    headers, output = harness.SCRATCH / "headers", harness.SCRATCH / "body"
    output.write_bytes(b"")
    if body is not None:
        options += ("--data-binary", "@-", "-H", f"Content-Type: {content_type}")
    command = curl_command(url, *options, "-D", headers, "-o", output, "--write-out", "%{json}", token=token)
    result = subprocess.run(command, input=body, capture_output=True)
    assert result.returncode == 0, result.stderr
    fields = [line.split(": ", 1) for line in headers.read_text().splitlines() if ": " in line]
    return types.SimpleNamespace(**json.loads(result.stdout), body=output.read_bytes(),
                                 headers={name.lower(): value for name, value in fields})


def is_running(url, handler_id, options):
    reply = curl(f"{url}/interop.Probe/isRunning", *options, body=json.dumps({"id": handler_id}).encode())
    return json.loads(reply.body).get("running", False)


def check_that_disconnecting_cancels(url, handler_id, *options):
    request = json.dumps({"id": handler_id})
    client = harness.start_process(curl_command(f"{url}/interop.Probe/hold", *options, "--json", request))
    harness.wait_until(lambda: is_running(url, handler_id, options), "the handler has started")
    client.kill()
    harness.wait_until(lambda: not is_running(url, handler_id, options), "the handler has ended")
