"""Runs the files of packaging/balancers before three regions, and checks whom a node believes about its clients (docs/balancers.md)."""
import concurrent.futures
import contextlib
import json
import socket
import ssl
import struct
import subprocess
import sys
import time

import pytest

import current_sdk
import groups
import wire
from administrator import records
from balancer import shipped_haproxy, shipped_nginx
from cluster import REGIONS, Cluster, eventually
from groups import EAST, EUROPE, WEST
from databases import free_port
from machine import lacks
from name_server import NameServer
from test_agent import Agent
from test_group_automatic import NAME
from test_one_name import BEHIND, cut_off, deployment, environment, lose_the_primary_beside_a_lagging_member, wait_protected
from test_tls_clients import TlsCluster
from timing import assert_duration

CLIENT = "127.0.0.9"  # the clients call from this address, and the balancers from 127.0.0.1
V2 = b"\r\n\r\n\0\r\nQUIT\n"


class Balanced(TlsCluster):
    """Three regions with TLS and an automatic group. The endpoint "balancer" is one of the shipped configurations."""

    def __init__(self, kind):
        super().__init__(REGIONS, **{{"haproxy": "proxy_protocol_from", "nginx": "forwarded_for_from"}[kind]: "127.0.0.1"})
        self.kind, self.balancer_port = kind, free_port()
        for config in map(self.config, REGIONS):
            config.write_text(config.read_text().replace("[node]", "[node]\nfaults = true"))

    def endpoint(self, name):
        return f"https://localhost:{self.balancer_port}" if name == "balancer" else super().endpoint(name)

    @contextlib.contextmanager
    def balancer(self, addresses=None):
        addresses = addresses or [Cluster.endpoint(self, region).removeprefix("http://") for region in REGIONS]
        with NameServer() as dns, (
                shipped_haproxy(self.folder, self.balancer_port, addresses, dns.port) if self.kind == "haproxy" else
                shipped_nginx(self.folder, self.balancer_port, addresses, self.ca, self.certificate("balancer"), dns.port)):
            yield dns

    def sdk(self, service="secretsmanager", **options):
        """Returns a client with boto3's default retries and timeout."""
        return self.client(EAST, via="balancer", service=service, retries={}, read_timeout=60, **options)


@contextlib.contextmanager
def balanced(kind):
    with Balanced(kind) as cluster:
        groups.create(cluster.start(), options=("--acks", "majority", "--automatic"))
        wait_protected(cluster)
        with cluster.balancer():
            cluster.sdk().create_secret(Name=NAME, SecretString="first")
            yield cluster


def call(connection, cluster, port, headers=None):
    """Reads the secret on an open connection, and returns the answer. The node closes the connection."""
    body = json.dumps({"SecretId": NAME}).encode()
    signer = wire.Signer(cluster, host=f"localhost:{port}")
    signed = signer.sign(headers={"Content-Type": wire.JSON_TYPE, "X-Amz-Target": "secretsmanager.GetSecretValue"}, body=body)
    lines = {"Host": signer.host, **signed, "Connection": "close", "Content-Length": len(body)}.items()
    head = "".join(f"{name}: {value}\r\n" for name, value in [*lines, *(headers or [])])
    connection.sendall(f"POST / HTTP/1.1\r\n{head}\r\n".encode() + body)
    with connection, connection.makefile("rb") as stream:
        return wire.Answer(data := stream.read(), data.endswith(b"}"))


def connect(cluster, port, source, preamble=()):
    """A connection that ends without close_notify raises an error."""
    plain = socket.create_connection(("127.0.0.1", port), 20, (source, 0))
    plain.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    for piece in preamble:
        plain.sendall(piece)
        time.sleep(0.02)
    context = ssl.create_default_context(cafile=cluster.ca)
    context.options &= ~ssl.OP_IGNORE_UNEXPECTED_EOF
    return context.wrap_socket(plain, server_hostname="localhost", suppress_ragged_eofs=False)


def recorded_address(cluster, answer):
    found = eventually(lambda: [record for record in records(cluster) if record.get("requestID") == answer.headers["x-amzn-requestid"]])
    return found[0]["sourceIPAddress"]


@pytest.mark.parametrize("kind", ["haproxy", "nginx"])
def test_a_shipped_configuration(kind):
    with balanced(kind) as cluster:
        def read(source=CLIENT):
            return call(connect(cluster, cluster.balancer_port, source), cluster, cluster.balancer_port, [("X-Forwarded-For", "192.0.2.1")])
        eventually(lambda: {read().headers["x-redoubt-region"] for _ in range(6)} == set(REGIONS), what="all regions get requests")
        assert recorded_address(cluster, read()) == CLIENT
        clients, longest = [cluster.sdk() for _ in REGIONS], 0
        for client in clients:
            client.describe_secret(SecretId=NAME)
        administrators = [cluster.sdk("iam") for _ in REGIONS]
        for user in ("ann", "bob"):
            administrators[0].create_user(UserName=user)
        keys = [iam.create_access_key(UserName=user)["AccessKey"] for iam, user in zip(administrators, ("ann", "ann", "bob"))]
        cluster.wait_idle()
        cut_off(cluster, EAST)
        with concurrent.futures.ThreadPoolExecutor() as pool:  # one of the administrators is connected to EAST
            deactivations = [pool.submit(iam.update_access_key, UserName=key["UserName"], AccessKeyId=key["AccessKeyId"], Status="Inactive")
                             for iam, key in zip(administrators, keys)]
            for number, client in enumerate(clients * 2):
                began = time.monotonic()
                client.put_secret_value(SecretId=NAME, SecretString=str(number))
                longest = max(longest, time.monotonic() - began)
            assert all(deactivation.result() for deactivation in deactivations)
        assert_duration(longest, 8, "the slowest write")  # boto3 can pause for 3 s in its first two retries
        eventually(lambda: {read().json.get("SecretString") for _ in range(6)} == {"5"}, seconds=10, what="only current members answer")
        iam = cluster.sdk("iam")
        eventually(lambda: {row["Status"] for user in ("ann", "bob") for row in iam.list_access_keys(UserName=user)["AccessKeyMetadata"]}
                   == {"Inactive"}, seconds=10, what="the deactivations in a current member")
        cluster.kill(WEST)
        cluster.kill(EAST)
        eventually(lambda: BEHIND in clients[0].describe_secret(SecretId=NAME)["ResponseMetadata"]["HTTPHeaders"])
        time.sleep(2)  # HAProxy closes the node's connections when it stops counting the node as current
        for client in clients * 2:
            strict = call(connect(cluster, cluster.balancer_port, CLIENT), cluster, cluster.balancer_port, [("x-redoubt-member", "current")])
            assert strict.status == 504 and read().status == 200, "a refusal has taken the last region out of the balancer"
            answer = client.get_secret_value(SecretId=NAME)
            assert (answer["SecretString"], answer["ResponseMetadata"]["HTTPHeaders"]["x-redoubt-region"]) == ("5", EUROPE)


@pytest.mark.parametrize("kind", ["haproxy", "nginx"])
def test_a_shipped_configuration_follows_the_names(kind):
    """No name resolves at the start. One then leads to an address without a node, and finally to the node."""
    def serves():
        with contextlib.suppress(OSError):
            with connect(cluster, cluster.balancer_port, CLIENT) as connection:
                connection.sendall(b"GET /health?X-Amz-Signature=5ec7e7 HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n")
                return connection.recv(100).startswith(b"HTTP/1.1 200")
    with Balanced(kind) as cluster:
        port = cluster.start().endpoint(EAST).rpartition(":")[2]
        with cluster.balancer([f"{name}.redoubt.test:{port}" for name in ("east", "west", "europe")]) as dns:
            assert not serves()
            dns.names["east.redoubt.test"] = "127.0.0.2"
            time.sleep(3)
            assert not serves()
            dns.names["east.redoubt.test"] = "127.0.0.1"
            eventually(serves, 30, 0.2, "the node at its new address")
        if kind == "nginx":
            logs = "".join(path.read_text() for path in (cluster.folder / "nginx").glob("*log"))
            assert " 502 GET node=east.redoubt.test" in logs and "5ec7e7" not in logs


def test_a_current_sdk_outlasts_a_member_that_is_cut_off():
    try:
        current_sdk.install()
    except LookupError as error:
        lacks(f"a current boto3: {error}")
    with balanced("haproxy") as cluster:
        command = [sys.executable, current_sdk.__file__, cluster.endpoint("balancer"), NAME]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                              env=cluster.environment() | {"AWS_CA_BUNDLE": str(cluster.ca)}) as writers:
            assert writers.stdout.readline()
            for _ in range(3):
                cut_off(cluster, EUROPE)
                time.sleep(5)
                cluster.spoil({})
                time.sleep(3)
            outcomes = writers.communicate("")[0].splitlines()
    # On a busy machine HAProxy's checks can time out, so only the refusals of that member count.
    assert [line for line in outcomes if f"{EUROPE} cannot reach" in line] == [] and "retries 1" in outcomes


def test_only_listed_balancers_name_the_client():
    with TlsCluster(proxy_protocol_from="127.0.0.2/31", forwarded_for_from="127.0.0.4, 10.0.0.0/8") as cluster:
        port, client = cluster.start().port, cluster.client()
        client.create_secret(Name=NAME, SecretString="first")
        v4 = V2 + struct.pack("!BBH4s4sHH", 0x21, 0x11, 17, bytes([192, 0, 2, 7]), bytes(4), 1, 2) + b"\x04\0\2ab"

        def address(source, preamble=(), headers=None):
            return recorded_address(cluster, call(connect(cluster, port, source, preamble), cluster, port, headers))
        assert address("127.0.0.2", [v4[:5], v4[5:20], v4[20:]], [("X-Forwarded-For", "192.0.2.1")]) == "192.0.2.7"
        assert address("127.0.0.3", [b"PROXY TCP6 2001:db8::1 ::1 1 2\r\n"]) == "2001:db8::1"
        assert address("127.0.0.3", [V2 + b"\x20\0\0\0"]) == "127.0.0.3"
        assert address("127.0.0.3", [b"PROXY TCP4 10.0.0.1 10.0.0.2 1 2\r\n"], [("X-Forwarded-For", "192.0.2.1")]) == "192.0.2.1"
        assert address("127.0.0.4", headers=[("X-Forwarded-For", "nonsense, 192.0.2.1"), ("x-forwarded-for", "192.0.2.2, 10.1.1.1")]) == "192.0.2.2"
        assert address("127.0.0.4") == "127.0.0.4" and address(CLIENT, headers=[("X-Forwarded-For", "192.0.2.1")]) == CLIENT
        assert call(connect(cluster, port, "127.0.0.4"), cluster, port, [("X-Forwarded-For", "unknown")]).status == 400
        for source, preamble in (("127.0.0.2", []), (CLIENT, [v4])):
            with pytest.raises(OSError):
                connect(cluster, port, source, preamble)
        assert "http.no_proxy_header" in cluster.tail(EAST)

        client.put_resource_policy(SecretId=NAME, BlockPublicPolicy=False, ResourcePolicy=json.dumps({"Version": "2012-10-17", "Statement": [
            {"Effect": "Deny", "Principal": "*", "Action": "secretsmanager:GetSecretValue", "Resource": "*", "Condition": condition}
            for condition in ({"NotIpAddress": {"aws:SourceIp": "192.0.2.0/24"}}, {"Bool": {"aws:SecureTransport": "false"}})]}))
        for source, forwarded, scheme, status in (("127.0.0.4", "192.0.2.1", "https", 200), ("127.0.0.4", "198.51.100.1", "https", 400),
                                                  ("127.0.0.4", "192.0.2.1", "http", 400), (CLIENT, "192.0.2.1", "https", 400)):
            headers = [("X-Forwarded-For", forwarded), ("X-Forwarded-Proto", scheme)]
            assert call(connect(cluster, port, source), cluster, port, headers).status == status


def test_the_agent_restarts_no_unit_with_an_older_value():
    with deployment() as cluster, Agent(environment(cluster, EAST), "--endpoint", environment(cluster, EAST, EUROPE)["REDOUBT_ENDPOINTS"]) as agent:
        cluster.client(EAST, via=EUROPE).create_secret(Name="app/other", SecretString="other")
        assert agent.load("web.service", "app~db") == [b"first"]
        lose_the_primary_beside_a_lagging_member(
            cluster, lambda value: agent.restarts("web.service") and agent.load("web.service", "app~db") == [value.encode()])
        assert agent.load("new.service", "app~other") == [b"other"]  # a new watch makes the agent check all units
        agent.logs("older version")
        assert agent.restarts("web.service") == 1
        assert agent.load("other.service", "app~db") == [b"first"], "a unit can start in the last living region"
