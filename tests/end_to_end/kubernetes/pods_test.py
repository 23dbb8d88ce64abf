"""Runs the arguments and probes of the Helm chart's pods, by emulating a kubelet.

Unlike cluster_test.py, this is quick enough for every change. It also covers stale DNS records, IPv6, and a cluster
that does not tell pods their zone.
"""

import os
import re
import subprocess

import grpc

import chart
import pod_network
from pod_network import GATEWAY_PORT, SCRATCH, TIMEOUT, Pod, dns, wait_until

pod_network.enter()
objects = chart.render()
template = objects["Deployment/demo-greeter"]["spec"]["template"]
[container] = template["spec"]["containers"]
seeds = "demo-seeds"
# SCRATCH stands in for /etc/troupe, where the pods mount their volumes.
for volume in "secrets", "policies":
    (SCRATCH / volume).mkdir()
subprocess.check_call(["troupe", "keyring", "new", SCRATCH / "secrets/keyring"])
for name, text in objects["ConfigMap/demo-policies"]["data"].items():
    (SCRATCH / "policies" / name).write_text(text)


class Replica(Pod):
    def __init__(self, name, address=None):
        super().__init__(name, address)
        self.env = dict(os.environ)
        fields = {"metadata.name": name, "status.podIP": self.address}
        for variable in container["env"]:
            if "value" in variable:
                self.env[variable["name"]] = self.expand(variable["value"])
            else:
                self.env[variable["name"]] = fields.get(variable["valueFrom"]["fieldRef"]["fieldPath"], "")
        self.start(["hello_greeter", *map(self.expand, container["args"]), "--allow-faults=true"], self.env)
        self.wait_for_probe("startupProbe")
        dns.addresses.append(self.address)  # The DNS record appears only after the pod has started.
        self.wait_for_probe("readinessProbe")
        self.wait_for_probe("livenessProbe")

    def expand(self, text):
        return re.sub(r"\$\((\w+)\)", lambda name: self.env[name[1]], text).replace("/etc/troupe", str(SCRATCH))

    def passes_grpc_probe(self, port, service):
        host = f"[{self.address}]" if ":" in self.address else self.address
        with grpc.insecure_channel(f"{host}:{port}", [("grpc.enable_http_proxy", 0)]) as channel:
            check = channel.unary_unary("/grpc.health.v1.Health/Check")
            try:  # Both messages have a single field, and the status 1 means SERVING.
                return check(bytes([0x0A, len(service)]) + service.encode(), TIMEOUT) == b"\x08\x01"
            except grpc.RpcError:
                return False

    def passes(self, probe):
        if "grpc" in probe:
            return self.passes_grpc_probe(**probe["grpc"])
        return self.request(**probe["httpGet"])[0] == 200

    def wait_for_probe(self, probe):
        wait_until(lambda: self.passes(container[probe]), f"{self.name} passes its {probe}")

    def troupe(self, *args):
        return subprocess.Popen(["troupe", "--address", f"{seeds}:7000", *args], env=self.env)

    def delete(self):
        self.process.terminate()
        self.process.wait(template["spec"]["terminationGracePeriodSeconds"])
        self.power_off()


budget_selector = objects["PodDisruptionBudget/demo-greeter"]["spec"]["selector"]["matchLabels"]
for selector in objects[f"Service/{seeds}"]["spec"]["selector"], budget_selector:
    assert selector.items() <= template["metadata"]["labels"].items(), f"{selector} selects no pod"

pods = [Replica(f"greeter-{n}") for n in range(3)]
# Each pod comes back at a new address while DNS still lists the old one.
for n, old in reversed(list(enumerate(pods))):
    old.delete()
    pods[n] = Replica(old.name)
    assert pods[n].troupe("wait", "hello.Greeter", "--replicas", str(len(pods))).wait() == 0


def wait_until_greeted(gateway):
    wait_until(lambda: gateway.request(GATEWAY_PORT, "/hello.Greeter/greet", "{}")[0] == 200,
               f"the {gateway.name} gateway reaches a pod")


# Start two gateways, a member and an observer, that outlive all pods. Their periodic DNS lookup is too infrequent to
# run during the test, so they must resolve the seeds again when they lose the cluster.
gateways = [Pod("member"), Pod("observer")]
for gateway in gateways:
    args = ["--cluster=demo", f"--role={gateway.name}", f"--listen={gateway.address}:7000", f"--join={seeds}:7000"]
    args += [f"--gateway.listen={gateway.address}:{GATEWAY_PORT}", "--gateway.expose=hello.Greeter.*"]
    args += ["--gateway.allow_plaintext=true", "--gateway.allow_anonymous=true", "--discovery.resolve_interval=60m"]
    gateway.start(["troupe", "gateway", *args], pods[0].env)
    wait_until_greeted(gateway)

# The last pod must finish its in-flight call before it exits, because no other replica can take over.
last = pods.pop()
assert last.troupe("fault", last.name, "hello.Greeter", "--delay", "2s").wait() == 0
for other in pods:
    other.delete()
call = last.troupe("call", "hello.Greeter.greet", "{}", "--timeout", "30s")
wait_until(lambda: call.poll() is not None
           or re.search(r"in_flight.*Greeter.* 1$", last.request(9100, "/metrics")[1], re.M), "the call is in flight")
last.delete()
assert call.wait() == 0, "an in-flight call failed when its pod was deleted"

# All pods are gone, and a new one starts at an address that the gateways have never seen.
dns.addresses = []
replacement = Replica("greeter-0")
for gateway in gateways:
    wait_until_greeted(gateway)
    gateway.process.terminate()
    gateway.process.wait(TIMEOUT)
replacement.delete()

if pod_network.HAS_IPV6:
    dns.addresses = []
    pods = [Replica(f"greeter-{n}", f"fd00::{n + 1}") for n in range(2)]
    assert pods[0].troupe("wait", "hello.Greeter", "--replicas", "2").wait() == 0
    for running in pods:
        running.delete()
