"""Does to examples/kubernetes what a kubelet would, with a process and an address of the loopback for each pod.

usage: pods.py FOLDER BIN_DIR, in namespaces of its own for network, mounts and processes.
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

folder, programs = map(Path, sys.argv[1:])
objects = {one["kind"]: one for one in yaml.safe_load_all((folder / "greeter.yaml").read_text())}
template = objects["StatefulSet"]["spec"]["template"]
container = template["spec"]["containers"][0]
seeds = objects["Service"]["metadata"]["name"]
[entry_point] = json.loads(re.search(r"^ENTRYPOINT (.*)", (folder / "Dockerfile").read_text(), re.M).group(1))
os.environ.update(PATH=f"{programs}:{os.environ['PATH']}", RESOLV_MULTI="on")
key = subprocess.check_output(["troupe", "keyring", "new"], text=True).strip()
# The Secret's volume. This test runs as the owner of the file, so it needs no group.
[volume], [mount] = template["spec"]["volumes"], container["volumeMounts"]
assert volume["name"] == mount["name"] and template["spec"]["securityContext"]["fsGroup"]
secret = tempfile.TemporaryDirectory()
Path(secret.name, "key").write_text(key + "\n")
Path(secret.name, "key").chmod(volume["secret"]["defaultMode"] & ~0o040)
hosts = tempfile.NamedTemporaryFile("w", buffering=1)


class pod:
    def __init__(self, name, address):
        self.name, self.address, self.env = name, address, dict(os.environ)
        fields = {"metadata.name": name, "status.podIP": address}
        for one in container["env"]:
            if "value" in one:
                self.env[one["name"]] = one["value"].replace(mount["mountPath"], secret.name)
            else:
                self.env[one["name"]] = fields[one["valueFrom"]["fieldRef"]["fieldPath"]]
        words = [re.sub(r"\$\((\w+)\)", lambda name: self.env[name.group(1)], word) for word in container["args"]]
        self.process = subprocess.Popen(["hello_" + entry_point, *words, "--allow-faults=true"], env=self.env)
        self.passes("startupProbe")
        print(address, seeds, file=hosts)  # DNS is later than a pod
        self.passes("readinessProbe")
        self.passes("livenessProbe")

    def passes(self, probe):
        while not self.get(**container[probe]["httpGet"]):
            assert self.process.poll() is None, f"{self.name} has ended"
            time.sleep(0.05)

    def get(self, path, port):
        try:
            connection = http.client.HTTPConnection(self.address, port)
            connection.request("GET", path)
            answer = connection.getresponse()
            return answer.read().decode() if answer.status == 200 else ""
        except ConnectionError:
            return ""

    def troupe(self, *words):
        return subprocess.Popen(["troupe", "--address", f"{seeds}:7000", *words], env=self.env)

    def delete(self):
        begun = time.monotonic()
        subprocess.check_call(container["lifecycle"]["preStop"]["exec"]["command"], env=self.env)
        self.process.terminate()
        self.process.wait(template["spec"]["terminationGracePeriodSeconds"])
        print(f"{self.name} has drained in {time.monotonic() - begun:.2f} s")


for selector in objects["Service"]["spec"]["selector"], objects["PodDisruptionBudget"]["spec"]["selector"]["matchLabels"]:
    assert selector.items() <= template["metadata"]["labels"].items(), f"{selector} selects no pod"

subprocess.check_call(["ip", "link", "set", "lo", "up"])
subprocess.check_call(["mount", "--bind", hosts.name, "/etc/hosts"])
pods = [pod(f"greeter-{n}", f"127.0.1.{n + 1}") for n in range(objects["StatefulSet"]["spec"]["replicas"])]
# A rolling update: each comes back at another address, while DNS still has the old one.
for n, old in reversed(list(enumerate(pods))):
    old.delete()
    pods[n] = pod(old.name, f"127.0.2.{n + 1}")
    assert pods[n].troupe("wait", "hello.Greeter", "--replicas", str(len(pods))).wait() == 0


def wait_until_greeted(port):
    request = urllib.request.Request(f"http://127.0.0.1:{port}/hello.Greeter/greet", b"{}", {"Content-Type": "application/json"})
    deadline = time.monotonic() + 40
    while True:
        try:
            return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request).read()
        except OSError as failure:
            assert time.monotonic() < deadline, f"the gateway at port {port} reaches no pod: {failure}"
            time.sleep(0.1)


# A member and a client that outlive all pods. Their periodic lookup of the seeds is too late to help them.
gateways = {}
for role, port in ("member", 8081), ("observer", 8082):
    words = ["--cluster=demo", f"--role={role}", f"--join={seeds}:7000", f"--gateway.listen=127.0.0.1:{port}"]
    gateways[port] = subprocess.Popen(["troupe", "gateway", *words, "--discovery.resolve_interval=60m"], env=pods[0].env)
    wait_until_greeted(port)

# The last one has nobody to leave a call to.
last = pods.pop()
assert last.troupe("fault", last.name, "hello.Greeter", "--delay", "2s").wait() == 0
for other in pods:
    other.delete()
call = last.troupe("call", "hello.Greeter.greet", "{}", "--timeout", "30s")
while call.poll() is None and not re.search(r"in_flight.*Greeter.* 1$", last.get("/metrics", 9100), re.M):
    time.sleep(0.05)
last.delete()
assert call.wait() == 0, "a call was lost with its pod"

# All pods are gone, and a new one starts at an address that the gateways have never seen.
hosts.seek(0)
hosts.truncate()
replacement = pod("greeter-0", "127.0.3.1")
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
    pods = [pod(f"greeter-{n}", f"fd00::{n + 1}") for n in range(2)]
    assert pods[0].troupe("wait", "hello.Greeter", "--replicas", "2").wait() == 0
    for one in pods:
        one.delete()
