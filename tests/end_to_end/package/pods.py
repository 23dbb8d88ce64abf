"""Tests examples/kubernetes by emulating a kubelet. Each pod is a process with its own loopback address.

usage: pods.py EXAMPLE_DIR BIN_DIR

Run it in new network, mount and PID namespaces.
"""

import http.client
import json
import os
import re
import subprocess
import sys
import tempfile
import time
import urllib.request
from pathlib import Path

import yaml

example_dir, bin_dir = map(Path, sys.argv[1:])
objects = {item["kind"]: item for item in yaml.safe_load_all((example_dir / "greeter.yaml").read_text())}
template = objects["StatefulSet"]["spec"]["template"]
container = template["spec"]["containers"][0]
seeds = objects["Service"]["metadata"]["name"]
[entry_point] = json.loads(re.search(r"^ENTRYPOINT (.*)", (example_dir / "Dockerfile").read_text(), re.M).group(1))
os.environ.update(PATH=f"{bin_dir}:{os.environ['PATH']}", RESOLV_MULTI="on")
key = subprocess.check_output(["troupe", "keyring", "new"], text=True).strip()
# The Secret's volume. This test runs as the owner of the file, so it needs no group.
[volume], [mount] = template["spec"]["volumes"], container["volumeMounts"]
assert volume["name"] == mount["name"] and template["spec"]["securityContext"]["fsGroup"]
secret = tempfile.TemporaryDirectory()
Path(secret.name, "key").write_text(key + "\n")
Path(secret.name, "key").chmod(volume["secret"]["defaultMode"] & ~0o040)
hosts = tempfile.NamedTemporaryFile("w", buffering=1)


class Pod:
    def __init__(self, name, address):
        self.name, self.address, self.env = name, address, dict(os.environ)
        fields = {"metadata.name": name, "status.podIP": address}
        for variable in container["env"]:
            if "value" in variable:
                self.env[variable["name"]] = variable["value"].replace(mount["mountPath"], secret.name)
            else:
                self.env[variable["name"]] = fields[variable["valueFrom"]["fieldRef"]["fieldPath"]]
        args = [re.sub(r"\$\((\w+)\)", lambda name: self.env[name.group(1)], arg) for arg in container["args"]]
        self.process = subprocess.Popen(["hello_" + entry_point, *args, "--allow-faults=true"], env=self.env)
        self.wait_for_probe("startupProbe")
        print(address, seeds, file=hosts)  # The DNS record appears only after the pod has started.
        self.wait_for_probe("readinessProbe")
        self.wait_for_probe("livenessProbe")

    def wait_for_probe(self, probe):
        while not self.get(**container[probe]["httpGet"]):
            assert self.process.poll() is None, f"{self.name} exited unexpectedly"
            time.sleep(0.05)

    def get(self, path, port):
        try:
            connection = http.client.HTTPConnection(self.address, port)
            connection.request("GET", path)
            response = connection.getresponse()
            return response.read().decode() if response.status == 200 else ""
        except ConnectionError:
            return ""

    def troupe(self, *args):
        return subprocess.Popen(["troupe", "--address", f"{seeds}:7000", *args], env=self.env)

    def delete(self):
        start = time.monotonic()
        subprocess.check_call(container["lifecycle"]["preStop"]["exec"]["command"], env=self.env)
        self.process.terminate()
        self.process.wait(template["spec"]["terminationGracePeriodSeconds"])
        print(f"{self.name} drained in {time.monotonic() - start:.2f} s")


budget_selector = objects["PodDisruptionBudget"]["spec"]["selector"]["matchLabels"]
for selector in objects["Service"]["spec"]["selector"], budget_selector:
    assert selector.items() <= template["metadata"]["labels"].items(), f"{selector} selects no pod"

subprocess.check_call(["ip", "link", "set", "lo", "up"])
subprocess.check_call(["mount", "--bind", hosts.name, "/etc/hosts"])
pods = [Pod(f"greeter-{n}", f"127.0.1.{n + 1}") for n in range(objects["StatefulSet"]["spec"]["replicas"])]
# In a rolling update, each pod comes back at a new address while DNS still lists the old one.
for n, old in reversed(list(enumerate(pods))):
    old.delete()
    pods[n] = Pod(old.name, f"127.0.2.{n + 1}")
    assert pods[n].troupe("wait", "hello.Greeter", "--replicas", str(len(pods))).wait() == 0


def wait_until_greeted(port):
    url = f"http://127.0.0.1:{port}/hello.Greeter/greet"
    request = urllib.request.Request(url, b"{}", {"Content-Type": "application/json"})
    deadline = time.monotonic() + 40
    while True:
        try:
            return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).read()
        except OSError as failure:
            assert time.monotonic() < deadline, f"the gateway at port {port} cannot reach any pod: {failure}"
            time.sleep(0.1)


# Start two gateways, a member and an observer, that outlive all pods. Their periodic DNS lookup is too infrequent to
# run during the test, so they must resolve the seeds again when they lose the cluster.
gateways = {}
for role, port in ("member", 8081), ("observer", 8082):
    args = ["--cluster=demo", f"--role={role}", f"--join={seeds}:7000", f"--gateway.listen=127.0.0.1:{port}"]
    args += ["--discovery.resolve_interval=60m", "--gateway.expose=hello.Greeter.*"]
    gateways[port] = subprocess.Popen(["troupe", "gateway", *args], env=pods[0].env)
    wait_until_greeted(port)

# The last pod must finish its in-flight call before it exits, because no other replica can take over.
last = pods.pop()
assert last.troupe("fault", last.name, "hello.Greeter", "--delay", "2s").wait() == 0
for other in pods:
    other.delete()
call = last.troupe("call", "hello.Greeter.greet", "{}", "--timeout", "30s")
while call.poll() is None and not re.search(r"in_flight.*Greeter.* 1$", last.get("/metrics", 9100), re.M):
    time.sleep(0.05)
last.delete()
assert call.wait() == 0, "an in-flight call failed when its pod was deleted"

# All pods are gone, and a new one starts at an address that the gateways have never seen.
hosts.seek(0)
hosts.truncate()
replacement = Pod("greeter-0", "127.0.3.1")
for port, gateway in gateways.items():
    wait_until_greeted(port)
    gateway.terminate()
    gateway.wait()
replacement.delete()

if Path("/proc/net/if_inet6").exists():
    hosts.seek(0)
    hosts.truncate()
    subprocess.check_call(["ip", "address", "add", "fd00::1/128", "dev", "lo", "nodad"])
    subprocess.check_call(["ip", "address", "add", "fd00::2/128", "dev", "lo", "nodad"])
    pods = [Pod(f"greeter-{n}", f"fd00::{n + 1}") for n in range(2)]
    assert pods[0].troupe("wait", "hello.Greeter", "--replicas", "2").wait() == 0
    for running in pods:
        running.delete()
