"""Checks what members, programs and administrators do when one name leads to all regions (docs/balancers.md). test_balancers.py has the
shipped configurations."""
import contextlib
import http.client
import itertools
import json
import select
import socket
import subprocess
import sys
import threading
import time
import urllib.request

import botocore.exceptions
import pytest

import groups
import wire
from app_commands import refusal, run, without
from cluster import BINARY, REGIONS, Cluster, eventually
from groups import EAST, EUROPE, GROUP, WEST
from test_group_automatic import NAME, both_ways, links, write
from test_group_automatic import deployment as new_deployment
from test_group_home import IDENTITIES, OUTSIDE, rebuild, settle
from test_group_home import deployment as home_deployment
from timing import within

BEHIND = "x-redoubt-behind-ms"
PRINTS_VALUE = "import os; print(os.environ['PW'], flush=True); os.read(0, 1)"

pytestmark = pytest.mark.simulated


@contextlib.contextmanager
def deployment(**options):
    """Yields three current members of an automatic group, after the identities have got the same protection."""
    with new_deployment(**options) as cluster:
        wait_protected(cluster)
        wait_current(cluster)
        yield cluster


def wait_protected(cluster):
    def is_protected():
        group = groups.show(cluster, EAST, IDENTITIES)
        return group["automatic"] and len(group["members"]) == len(cluster.regions)
    settle(cluster, EAST)
    eventually(is_protected, every=0.1)
    settle(cluster, EAST)


def is_current(cluster, node, query="current"):
    return wire.send(cluster, "GET", f"/readyz?{query}", region=node, is_json=False).status == 200


def current_nodes(cluster, *names):
    return [node for node in cluster.nodes_of(*names) if node in cluster.processes and is_current(cluster, node)]


def wait_current(cluster, *names):
    eventually(lambda: current_nodes(cluster) == cluster.nodes_of(*names), every=0.1, what=f"exactly {names or 'all nodes'} are current")


def cut_off(cluster, region):
    cluster.spoil(links(*both_ways(*((region, other) for other in cluster.regions if other != region)), cut=True))


def read(cluster, node, **headers):
    body = json.dumps({"SecretId": NAME}).encode()
    signer = wire.Signer(cluster, region=EAST, service="secretsmanager")
    signed = signer.sign(headers={"Content-Type": wire.JSON_TYPE, "X-Amz-Target": "secretsmanager.GetSecretValue"}, body=body)
    return wire.send(cluster, headers={**signed, **{name.replace("_", "-"): value for name, value in headers.items()}}, body=body, region=node)


def refused(call, **members):
    with pytest.raises(botocore.exceptions.ClientError) as error, within(1, "the refusal"):
        call(**members)
    assert error.value.response["Error"]["Code"] == "ServiceUnavailable"
    return error.value.response


def environment(cluster, *nodes, endpoint=None):
    env = without(cluster.environment(), "AWS_ENDPOINT_URL")
    return {**env, "REDOUBT_ENDPOINTS": endpoint or ",".join(map(cluster.endpoint, nodes))}


class Command(contextlib.AbstractContextManager):
    """Runs a command in the background, and collects its output."""

    def __init__(self, cluster, env, *words):
        self.out, self.err = (cluster.folder / f"{words[0]}.{name}" for name in ("out", "err"))
        with open(self.out, "w") as out, open(self.err, "w") as err:
            self.process = subprocess.Popen([BINARY, *words], env=env, stdin=subprocess.PIPE, stdout=out, stderr=err)

    def lines(self):
        return self.out.read_text().splitlines()

    def __exit__(self, *_):
        self.process.stdin.close()  # the simulator needs a program to end by itself
        time.sleep(1)
        self.process.kill()
        self.process.wait()


def program(cluster, env):
    return Command(cluster, env, "run", "--watch", "--env", f"PW={NAME}", "--", sys.executable, "-S", "-c", PRINTS_VALUE)


class Balancer(contextlib.AbstractContextManager):
    """Gives each connection to the next node, and checks nothing. It answers 504 if a request waits for `idle_seconds`."""

    def __init__(self, cluster, idle_seconds=900):
        self.listener, self.idle_seconds, self.n_timeouts = socket.create_server(("127.0.0.1", 0)), idle_seconds, 0
        self.url = f"http://127.0.0.1:{self.listener.getsockname()[1]}"
        threading.Thread(target=self.accept, args=([wire.address(cluster, node) for node in cluster.nodes_of()],), daemon=True).start()

    def accept(self, addresses):
        with contextlib.suppress(OSError):
            for address in itertools.cycle(addresses):
                threading.Thread(target=self.relay, args=(self.listener.accept()[0], address), daemon=True).start()

    def relay(self, client, address):
        with contextlib.suppress(OSError), client, socket.create_connection(address) as node:
            poll, ends = select.poll(), {client.fileno(): (client, node), node.fileno(): (node, client)}
            for descriptor in ends:
                poll.register(descriptor, select.POLLIN)
            while ready := poll.poll(self.idle_seconds * 1000):
                source, target = ends[ready[0][0]]
                if not (data := source.recv(65536)):
                    return
                target.sendall(data)
            self.n_timeouts += 1
            client.sendall(b"HTTP/1.1 504 Gateway Time-out\r\nContent-Length: 0\r\nConnection: close\r\n\r\n")

    def __exit__(self, *_):
        self.listener.close()


# --- A member that is not current ---

@pytest.mark.parametrize("lost, nodes", [pytest.param(EUROPE, 1, marks=pytest.mark.also_real), (EUROPE, 3), (EAST, 3)])
def test_a_member_that_is_cut_off_says_so_and_refuses_writes(lost, nodes):
    with deployment(nodes=nodes) as cluster:
        others, iam = [region for region in cluster.regions if region != lost], cluster.client(EAST, via=lost, service="iam")
        iam.create_user(UserName="ann")
        key = iam.create_access_key(UserName="ann")["AccessKey"]["AccessKeyId"]
        eventually(lambda: iam.list_access_keys(UserName="ann")["AccessKeyMetadata"])
        time.sleep(3)  # A member of a new group is current for this long even before it knows its lag.
        wait_current(cluster)
        assert BEHIND not in read(cluster, lost, x_redoubt_member="current").headers
        with within(4, "the verdict"):
            cut_off(cluster, lost)
            eventually(lambda: not current_nodes(cluster, lost), every=0.1)
        wait_current(cluster, *others)
        value = write(cluster, others[0])
        time.sleep(1)
        for node in cluster.nodes_of(lost):
            answer = read(cluster, node)
            assert answer.json["SecretString"] == "first" and int(answer.headers[BEHIND]) > 2000
            assert is_current(cluster, node, "currently") and not is_current(cluster, node, "a=b&current=1")
            assert read(cluster, node, x_redoubt_member="current").status == 504 and cluster.metric(node, "redoubt_node_current") == 0
            response = refused(cluster.client(EAST, via=node).put_secret_value, SecretId=NAME, SecretString="refused")
            assert f"{lost} cannot reach a primary" in response["Error"]["Message"]
            assert response["ResponseMetadata"]["HTTPHeaders"]["connection"] == "close"
        refused(iam.create_user, UserName="bob")
        iam.update_access_key(UserName="ann", AccessKeyId=key, Status="Inactive")
        cluster.client(lost).create_secret(Name="outside", SecretString="the group does not have this secret")
        cluster.spoil({})
        wait_current(cluster)
        assert read(cluster, lost).json["SecretString"] == value and cluster.metric(lost, "redoubt_node_current") == 1


def test_a_member_that_is_not_current_ends_its_connections():
    """A balancer that works on connections would otherwise keep its clients there."""
    with deployment() as cluster:
        idle, busy = (http.client.HTTPConnection(*wire.address(cluster, EUROPE)) for _ in range(2))

        def is_kept(connection):
            connection.request("GET", "/livez")
            with connection.getresponse() as answer:
                return answer.read() and not answer.will_close
        wait_current(cluster)
        assert is_kept(idle) and is_kept(busy)
        time.sleep(5)
        with within(5, "closing the connections"):
            cut_off(cluster, EUROPE)
            eventually(lambda: not is_kept(busy), every=0.1)
            assert idle.sock.recv(1) == b""
        assert is_kept(busy), "a new connection serves more than one request"


@pytest.mark.parametrize("fault", ["kill", "cut", "no quorum", "switchover"])
def test_the_other_members_stay_current_during_a_failover(fault):
    with deployment(nodes=3) as cluster:
        if fault == "cut":
            cut_off(cluster, EAST)
        elif fault == "switchover":
            groups.switchover(cluster, WEST)
        for node in {"kill": [EAST], "no quorum": cluster.followers(EAST)}.get(fault, []):
            cluster.kill(node)
        for _ in range(48):
            assert current_nodes(cluster, WEST, EUROPE) == cluster.nodes_of(WEST, EUROPE)
            time.sleep(0.25)
        assert groups.show(cluster, WEST)["primary"] == WEST


def test_a_minority_around_the_primary_is_not_current():
    regions = [EAST, WEST, EUROPE, "ap-south-1", "sa-east-1"]
    with Cluster(regions) as cluster:
        for config in map(cluster.config, regions):
            config.write_text(config.read_text().replace("[node]", "[node]\nfaults = true"))
        groups.create(cluster.start())
        cluster.client(EAST).create_secret(Name=NAME, SecretString="first")
        settle(cluster, EAST)
        wait_current(cluster)
        with within(7, "the verdict"):
            cluster.spoil(links(*both_ways(*((near, far) for near in regions[:2] for far in regions[2:])), cut=True))
            eventually(lambda: not current_nodes(cluster, EAST, WEST), every=0.1)
        time.sleep(10)
        cluster.client(EAST, via=WEST).put_secret_value(SecretId=NAME, SecretString="--acks 1 needs no majority")


def test_a_rebuilt_member_does_not_keep_a_deposed_primary_current():
    with deployment() as cluster:
        cut_off(cluster, EAST)
        eventually(lambda: groups.show(cluster, WEST)["primary"] == WEST, every=0.2)
        write(cluster, WEST)
        cluster.kill(WEST)
        time.sleep(10)  # a member stays current for this long while a majority misses the primary
        rebuild(cluster, EUROPE)
        cluster.start(EUROPE, wait=False)
        cluster.spoil({EAST: []})
        for _ in range(100):
            assert not is_current(cluster, EAST)
            time.sleep(0.1)


def test_a_member_that_lacks_changes_is_not_current():
    with deployment() as cluster:
        assert groups.run(cluster, EAST, "region", "pause", EUROPE).returncode == 0
        time.sleep(5)
        assert is_current(cluster, EUROPE)
        write(cluster, EAST)
        wait_current(cluster, EAST, WEST)
        assert groups.run(cluster, EAST, "region", "resume", EUROPE).returncode == 0
        wait_current(cluster)
        alias = groups.create_key_enabled_only_in(cluster, EAST)
        kms = cluster.client(WEST, service="kms")
        kms.enable_key(KeyId=kms.describe_key(KeyId=alias)["KeyMetadata"]["KeyId"])
        cluster.client(EAST).create_secret(Name="app/keyed", SecretString="hush", KmsKeyId=alias)
        wait_current(cluster, EAST, WEST)
        assert read(cluster, EUROPE).headers[BEHIND] == "unknown"
        write(cluster, EUROPE)


def test_a_region_that_has_heard_of_no_peer_is_not_current():
    with Cluster() as cluster:
        cluster.start().wait_idle()
        wait_current(cluster)
        for region in cluster.regions:
            cluster.kill(region)
        cluster.start(WEST)
        time.sleep(5)
        assert current_nodes(cluster) == []
        cluster.start(EUROPE)
        wait_current(cluster, WEST, EUROPE)


def test_a_rebuilt_home_is_not_current_without_its_identities():
    """Only a region outside the group answers at first. A member returns when the home calls it only rarely."""
    with home_deployment(regions=(*REGIONS, OUTSIDE), has_faults=False) as cluster:
        cluster.client(EAST, service="iam").create_user(UserName="kept")
        cluster.kill(WEST)
        cluster.kill(EUROPE)
        rebuild(cluster, EAST)
        cluster.start(EAST)
        for _ in range(100):
            assert not is_current(cluster, EAST)
            time.sleep(0.1)
        cluster.start(WEST, wait=False).start(EUROPE, wait=False)
        eventually(lambda: is_current(cluster, EAST), every=0.02)
        assert cluster.client(EAST, service="iam").get_user(UserName="kept")


def test_a_rebuilt_member_that_restarts_again_is_not_current():
    """Only a region outside the group answers, and the second start shows no loss to that region."""
    with home_deployment(regions=(*REGIONS, OUTSIDE), has_faults=False) as cluster:
        cluster.kill(EAST)
        cluster.kill(EUROPE)
        rebuild(cluster, WEST)
        for _ in range(2):
            cluster.start(WEST, wait=False)
            time.sleep(10)
            assert "x-redoubt-behind-ms" in wire.call(cluster, "GetSecretValue", {"SecretId": NAME}, region=WEST).headers
            cluster.kill(WEST)


# --- Our own clients ---

def roll_back(cluster, node):
    client = cluster.client(EAST, via=node)
    versions = {stage: version for version, stages in client.describe_secret(SecretId=NAME)["VersionIdsToStages"].items() for stage in stages}
    client.update_secret_version_stage(SecretId=NAME, VersionStage="AWSCURRENT", MoveToVersionId=versions["AWSPREVIOUS"],
                                       RemoveFromVersionId=versions["AWSCURRENT"])


@pytest.mark.parametrize("lost", [EAST, EUROPE])
def test_a_program_behind_a_balancer_follows_a_rollback_and_nothing_older(lost):
    with deployment() as cluster, Balancer(cluster) as balancer, program(cluster, environment(cluster, endpoint=balancer.url)) as started:
        eventually(started.lines)
        cut_off(cluster, lost)
        value = write(cluster, WEST)
        with within(8, "the restart"):
            eventually(lambda: started.lines() == ["first", value])
        time.sleep(25)
        roll_back(cluster, WEST)
        time.sleep(25)
        cluster.spoil({})
        time.sleep(10)
        assert started.lines() == ["first", value, "first"]


def lose_the_primary_beside_a_lagging_member(cluster, has_arrived):
    """The clients turn to EUROPE next, which counts as current for a moment, and lacks the value."""
    assert groups.run(cluster, EAST, "region", "pause", EUROPE).returncode == 0
    value = write(cluster, EAST)
    eventually(lambda: has_arrived(value), every=0.02)
    cluster.kill(WEST)
    cluster.kill(EAST)
    return value


def test_a_program_keeps_its_value_if_only_an_older_one_is_left():
    with deployment() as cluster:
        env = environment(cluster, EAST, EUROPE, WEST)
        with program(cluster, env) as started:
            eventually(started.lines)
            value = lose_the_primary_beside_a_lagging_member(cluster, lambda value: value in started.lines())
            groups.failover(cluster, EUROPE)
            groups.command(cluster, EUROPE, "failover-group", "update", GROUP, "--acks", "1")
            time.sleep(40)
            assert started.lines() == ["first", value] and "older version" in started.err.read_text()
        done = run(env, "secret", "get", NAME)
        assert done.stdout.strip() == b"first" and b"no current region answers" in done.stderr


def test_a_program_gives_up_a_value_that_a_failover_has_lost():
    with deployment() as cluster:
        groups.command(cluster, EAST, "failover-group", "update", GROUP, "--acks", "1")
        groups.wait_settled(cluster, EAST)
        with program(cluster, environment(cluster, EAST, WEST)) as started:
            eventually(started.lines)
            cut_off(cluster, EAST)
            value = write(cluster, EAST)
            eventually(lambda: started.lines() == ["first", value])
            groups.command(cluster, WEST, "failover", "--to", WEST, "--accept-data-loss")
            eventually(lambda: started.lines() == ["first", value, "first"], seconds=60)
            time.sleep(30)
            assert started.lines() == ["first", value, "first"]


def test_a_watcher_leaves_a_former_primary():
    with deployment() as cluster, Command(cluster, environment(cluster, EAST, WEST), "secret", "watch", NAME) as watcher:
        time.sleep(2)
        before = len(watcher.lines())
        with within(6, "the event"):
            cut_off(cluster, EAST)
            write(cluster, WEST)
            eventually(lambda: NAME in "".join(watcher.lines()[before:]), every=0.1)
        assert f"was not current, so another member answers at {cluster.endpoint(WEST)}" in watcher.err.read_text()


def test_a_watcher_finds_a_short_idle_timeout():
    with deployment() as cluster, Balancer(cluster, idle_seconds=15) as balancer:
        with Command(cluster, environment(cluster, endpoint=balancer.url), "secret", "watch", NAME) as watcher:
            time.sleep(90)
            before = len(watcher.lines())
            write(cluster, EAST)
            eventually(lambda: watcher.lines()[before:], seconds=2, every=0.1)
            assert balancer.n_timeouts == 2 and "504" not in watcher.err.read_text()


def test_silent_nodes_do_not_each_cost_a_timeout():
    with deployment(nodes=3) as cluster:
        cluster.pause(EAST)
        write(cluster, WEST)
        with within(2, "the read"):
            assert run(environment(cluster, *cluster.nodes_of()), "secret", "get", NAME).stderr == b""


# --- Administrators ---

@pytest.mark.parametrize("fault", ["kill", "cut", "replaced"])
def test_commands_work_while_their_region_is_lost(fault):
    with deployment() as cluster:
        cluster.client(EAST, service="iam").create_user(UserName="ann")
        env = environment(cluster, EUROPE)
        run(env, "user", "list")  # opens the connections that will fall silent
        cut_off(cluster, EAST) if fault == "cut" else cluster.kill(EAST)
        write(cluster, WEST)
        if fault == "replaced":
            run(env, "failover-group", "update", GROUP, "--acks", "1")
            run(env, "failover-group", "update", GROUP, "--remove-region", EAST)
            eventually(lambda: groups.run(cluster, EUROPE, "region", "remove", EAST).returncode == 0, every=1)
        for words, statuses, shown in (("status", (0, 3), WEST), (f"failover --to {EUROPE} --dry-run", (0, 3), GROUP), ("user list", (0,), "ann"),
                                       (f"failover-group show {GROUP}", (0,), WEST), ("user create bob", (0,), ""),
                                       ("rotation status", (0,), ""), (f"rotation history {NAME}", (0,), ""),
                                       (f"access check ann GetSecretValue {NAME}", (3,), "Denied"), ("failover-group conflicts", (0, 3), ""),
                                       (f"machine invite web --role web --secret {NAME}", (0,), "redoubt-machine1-"),
                                       (f"failover-group test {GROUP}", (0, 3), WEST), ("resource-policy lockouts", (0,), "")):
            with within(8, words):
                done = subprocess.run([BINARY, *words.split()], env=env, capture_output=True, text=True)
            assert done.returncode in statuses and shown in done.stdout, done
            assert f"{EAST} cannot be reached, so the command runs in {EUROPE}" in done.stderr
        with within(12, "the refusal"):
            assert f"set AWS_REGION={EUROPE}" in refusal(env, "node", "raise-level")
        with within(8, "a command with a list of endpoints"):
            assert b"bob" in run(environment(cluster, *([] if fault == "cut" else [EAST]), WEST, EUROPE), "user", "list").stdout


def test_a_search_of_the_audit_trail_covers_all_members():
    def search(*place):
        words = ["audit", "search", "--all-nodes", "--event", "GetSecretValue", "--since", since, *place]
        done = subprocess.run([BINARY, *words], env=environment(cluster, EUROPE), capture_output=True, text=True)
        return done.returncode, [json.loads(line)["requestID"] for line in done.stdout.splitlines()], done.stderr

    with deployment() as cluster:
        time.sleep(1)
        since, reads = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()), []
        for region in (EAST, WEST, EUROPE, WEST, EAST):
            reads.insert(0, (region, cluster.client(EAST, via=region).get_secret_value(SecretId=NAME)["ResponseMetadata"]["RequestId"]))
            time.sleep(1)
        places = ("--config", str(cluster.config(EUROPE))), ("--endpoint", cluster.endpoint(EUROPE))
        for place in places:
            assert search(*place) == (0, [request for _, request in reads], "")
        cluster.kill(WEST)
        for place in places:
            status, found, warning = search(*place)
            assert (status, found) == (1, [request for region, request in reads if region != WEST])
            assert f"the result lacks records of {WEST}: it does not answer" in warning


def test_a_console_link_works_once_at_any_node():
    def redeem(node, link):
        request = urllib.request.Request(cluster.endpoint(node) + "/console/session", json.dumps({"token": link}).encode(),
                                         {"Content-Type": "application/json"})
        try:
            with urllib.request.urlopen(request, timeout=30) as answer:
                return json.load(answer)
        except urllib.error.HTTPError as error:
            return json.load(error)

    def new_link():
        return groups.command(cluster, f"{EAST}/2", "console")["url"].partition("#link=")[2]
    with deployment(nodes=3) as cluster:
        for node in (f"{EAST}/2", f"{EAST}/1", f"{EUROPE}/1"):
            link = new_link()
            assert "used already" in redeem(node, link[:-1] + "01"[link[-1] == "0"])["reason"]
            grant = redeem(node, link)
            assert all("used already" in redeem(other, link)["reason"] for other in (node, f"{EAST}/2", WEST))
            assert cluster.client(EAST, via=node, access_key=grant["AccessKeyId"], secret_key=grant["SecretAccessKey"],
                                  session_token=grant["SessionToken"]).get_secret_value(SecretId=NAME)["SecretString"] == "first"
        assert "incomplete" in redeem(WEST, link[:40])["reason"]
        link = new_link()
        cluster.kill(f"{EAST}/2")
        assert f"The node of {EAST} that created this link does not answer" in redeem(WEST, link)["reason"]


def test_a_takeover_does_not_pass_for_the_confirmation_of_a_deactivation():
    """The home can receive but not send, so it hears of the takeover while it waits for a majority."""
    with deployment() as cluster:
        iam = cluster.client(EAST, service="iam")
        iam.create_user(UserName="ann")
        key = iam.create_access_key(UserName="ann")["AccessKey"]["AccessKeyId"]
        cluster.wait_idle().spoil(links((EAST, WEST), (EAST, EUROPE), cut=True))
        time.sleep(0.9)
        with pytest.raises(botocore.exceptions.ClientError, match="outcome of the request is not known") as refused:
            iam.update_access_key(UserName="ann", AccessKeyId=key, Status="Inactive")
        assert refused.value.response["ResponseMetadata"]["HTTPHeaders"]["connection"] == "close"
