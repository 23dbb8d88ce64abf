"""Tests the faults of a deployment that need real network namespaces and real DNS."""

import json
import os
import subprocess
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

import pod_network
from pod_network import GATEWAY_PORT, METRICS_PORT, NODE_PORT, SCRATCH, TIMEOUT, Pod, dns, wait_until

SEEDS = f"seeds:{NODE_PORT}"
ACCOUNTS = [f"account-{n}" for n in range(64)]
SHARDS = 1024


def endpoint_of(pod):
    return f"{pod.address}:{NODE_PORT}"


def start_node(pod, command, join=SEEDS, listen=True):
    pod.start([*command, "--cluster=demo", f"--name={pod.name}",
               *([f"--listen={endpoint_of(pod)}"] if listen else []), *([f"--join={join}"] if join else [])])
    return pod


def start_greeter(pod, *options, **node_options):
    return start_node(pod, ["hello_greeter", f"--metrics-listen={pod.address}:{METRICS_PORT}", *options],
                      **node_options)


class Joining(unittest.TestCase):
    def setUp(self):
        self.addCleanup(pod_network.reset)
        self.seed = start_greeter(Pod("seed", "10.77.2.1"), join=None)
        dns.addresses = [self.seed.address]
        self.wait_until_joined()

    def count_members(self):
        """Returns the number of members that the seed lists, in any state."""
        lines = self.seed.request(METRICS_PORT, "/metrics")[1].splitlines()
        return sum(float(line.split()[-1]) for line in lines if line.startswith("troupe_members{"))

    def wait_until_joined(self, *pods):
        for pod in self.seed, *pods:
            wait_until(lambda: pod.request(METRICS_PORT, "/ready")[0] == 200, f"{pod.name} is ready")
        wait_until(lambda: self.count_members() == 1 + len(pods), "the seed lists the new pods")

    def check_rejection(self, pod, address):
        wait_until(lambda: "set 'listen' (or 'advertise'" in pod.log(), "the log states what to set")
        self.assertIn(f"cannot connect to this node at {address}", pod.log())
        self.assertEqual(pod.request(METRICS_PORT, "/ready")[0], 503)
        self.assertEqual(self.count_members(), 1)

    def test_a_pod_with_the_default_listen_address_is_not_ready(self):
        self.check_rejection(start_greeter(Pod("default"), listen=False), "127.0.0.1:")

    def test_a_pod_that_advertises_a_wrong_address_is_not_ready(self):
        gone = Pod("gone")
        gone.power_off()
        pod = start_greeter(Pod("wrong"), f"--advertise={endpoint_of(gone)}")
        self.check_rejection(pod, endpoint_of(gone))

    def test_pods_with_a_wrong_key_do_not_become_ready_as_a_second_cluster(self):
        old = start_greeter(Pod("old"))
        self.wait_until_joined(old)
        wrong = [Pod(f"wrong-{n}") for n in range(2)]
        dns.addresses = [pod.address for pod in [self.seed, old, *wrong]]
        subprocess.run(["troupe", "keyring", "new", SCRATCH / "wrong"], check=True)
        for pod in wrong:
            start_greeter(pod, f"--keyring={SCRATCH / 'wrong'}")
        for pod in wrong:
            wait_until(lambda: "has joined" in pod.log(), "the pods with the wrong key find each other")
            wait_until(lambda: "does not accept this node" in pod.log(), "the log states the rejection")
            wait_until(lambda: pod.request(METRICS_PORT, "/ready")[0] == 503, f"{pod.name} is not ready")
        self.wait_until_joined(old, start_greeter(Pod("right")))

    def test_a_pod_that_replaces_the_only_member_stays_ready_next_to_one_with_a_wrong_key(self):
        wrong, new = Pod("wrong"), Pod("new")
        subprocess.run(["troupe", "keyring", "new", SCRATCH / "other"], check=True)
        start_greeter(wrong, f"--keyring={SCRATCH / 'other'}", join=None)
        wait_until(lambda: wrong.request(METRICS_PORT, "/ready")[0] == 200, "the pod with the wrong key has started")
        # The seed finds the new pod, so that all of that pod's own attempts go to the one with the wrong key.
        start_greeter(new, join=f"{endpoint_of(new)},{endpoint_of(wrong)}")
        wait_until(lambda: "does not accept this node" in new.log(), "the log states the rejection")
        subprocess.run(["troupe", "join", endpoint_of(new), f"--address={endpoint_of(self.seed)}"], check=True)
        self.wait_until_joined(new)
        self.seed.process.terminate()
        wait_until(lambda: "has left" in new.log(), "the seed has left")

        def read_failed_syncs():
            lines = new.request(METRICS_PORT, "/metrics")[1].splitlines()
            return [line for line in lines if "gossip_failed_syncs" in line]

        earlier = read_failed_syncs()
        wait_until(lambda: read_failed_syncs() != earlier, "the new pod is rejected again")
        self.assertEqual(new.request(METRICS_PORT, "/ready")[0], 200)

    def test_stale_dns_records_do_not_block_joining(self):
        # These addresses are lower than the seed's and closer to the new pod's, so they stay first after any sorting.
        stale = [Pod(f"stale-{n}") for n in range(12)]
        for pod in stale:
            pod.power_off()
        dns.addresses = [pod.address for pod in [*stale, self.seed]]
        self.wait_until_joined(start_greeter(Pod("new")))

    def test_a_slow_dns_server_delays_only_the_pods_that_have_no_other_seed(self):
        dns.responding.clear()
        by_name = start_greeter(Pod("by-name"))
        by_address = start_greeter(Pod("by-address"), join=f"{SEEDS},{endpoint_of(self.seed)}")
        self.wait_until_joined(by_address)

        by_command = start_greeter(Pod("by-command"))
        wait_until(lambda: by_command.request(METRICS_PORT, "/live")[0] == 200, "the pod has started")
        subprocess.run(["troupe", "join", endpoint_of(self.seed), f"--address={endpoint_of(by_command)}",
                        f"--timeout={TIMEOUT}s"], check=True, timeout=TIMEOUT)
        self.wait_until_joined(by_address, by_command)

        dns.responding.set()
        self.wait_until_joined(by_address, by_command, by_name)


class BankTest(unittest.TestCase):
    """A bank whose accounts are virtual actors, and a long-lived client: a gateway in the observer role."""

    def start_branches(self, name, count):
        pods = [Pod(f"{name}-{n}") for n in range(count)]
        dns.addresses = [pod.address for pod in pods]
        command = ["bank_branch", f"--store={self.store}", "--service=bank.Account:hosting.actors.rebalance_window=0s"]
        return [start_node(pod, command) for pod in pods]

    def start_bank(self, count):
        """Returns the branches, once each of them has active accounts."""
        self.addCleanup(pod_network.reset)
        self.store = f"{tempfile.mkdtemp(dir=SCRATCH)}/bank.db"
        branches = self.start_branches("branch", count)
        self.client = Pod("client")
        options = [f"listen={self.client.address}:{GATEWAY_PORT}", "expose=bank.Account.*", "dashboard=false",
                   "allow_plaintext=true", "allow_anonymous=true", "admin_principals=*"]
        start_node(self.client, ["troupe", "gateway", "--role=observer", *(f"--gateway.{item}" for item in options)],
                   listen=False)
        wait_until(lambda: self.call_all_accounts("open", cents=500)
                   and all(self.count_on(branch, "actors") for branch in branches), "each branch has accounts")
        return branches

    def query_admin(self, method, query=""):
        """Returns the result in the response of the client's admin API, or an empty list if the call fails."""
        status, text = self.client.request(GATEWAY_PORT, f"/api/{method}{query}")
        return json.loads(text)[method] if status == 200 else []

    def count_on(self, branch, name):
        metrics = (self.query_admin("status", f"?node={branch.name}") or {}).get("metrics", [])
        return sum(series["value"] for metric in metrics if metric["name"] == name
                   for series in metric["series"] if series["labelValues"] == ["bank.Account"])

    def call_all_accounts(self, method, **params):
        """Returns the results, or None if any call failed."""
        def call(account):
            body = json.dumps({"account": account, **params})
            return self.client.request(GATEWAY_PORT, f"/bank.Account/{method}", body)

        with ThreadPoolExecutor(len(ACCOUNTS)) as pool:
            replies = list(pool.map(call, ACCOUNTS))
        failures = [(status, text) for status, text in replies if status != 200]
        if failures:
            print(f"{len(failures)} calls failed, such as: {failures[0]}")
            return None
        return [json.loads(text) for _, text in replies]

    def check_that_all_accounts_move_to(self, branches):
        def serve_all_accounts():
            statements = self.call_all_accounts("statement")
            for statement in statements or []:
                self.assertEqual(statement["state"]["balance"], "500")
            return statements and sum(self.count_on(branch, "actor_shards") for branch in branches) == SHARDS

        wait_until(serve_all_accounts, "the branches own all shards and serve all accounts")


class LostPods(BankTest):
    def test_a_client_lists_only_the_new_pods_after_all_were_replaced(self):
        for pod in self.start_bank(3):
            pod.power_off()
        replacements = self.start_branches("replacement", 2)
        self.check_that_all_accounts_move_to(replacements)

        def list_live_addresses():
            members = self.query_admin("members")
            return {member["address"] for member in members if member["state"] in ("alive", "suspect")}

        wait_until(lambda: list_live_addresses() == set(map(endpoint_of, replacements)),
                   "the client lists only the new pods")

    def test_a_minority_serves_all_actors_after_an_abrupt_scale_in(self):
        branches = self.start_bank(5)
        for pod in branches[2:]:
            pod.power_off()
        self.check_that_all_accounts_move_to(branches[:2])


class UnreachableOwner(BankTest):
    def check_handoff(self, dropped_packets):
        unreachable, *others = self.start_bank(3)
        unreachable.drop(dropped_packets)
        self.check_that_all_accounts_move_to(others)
        wait_until(lambda: "most other replicas cannot connect to this node" in unreachable.log(), "the owner logs why")

    def test_an_owner_without_tcp_loses_its_shards(self):
        self.check_handoff(pod_network.TCP)

    def test_an_owner_that_accepts_no_connections_loses_its_shards(self):
        self.check_handoff(pod_network.INBOUND_CONNECTIONS)


if __name__ == "__main__":
    pod_network.enter()
    os.environ["TROUPE_KEYRING"] = str(SCRATCH / "keyring")
    subprocess.run(["troupe", "keyring", "new", os.environ["TROUPE_KEYRING"]], check=True)
    unittest.main(verbosity=2)
