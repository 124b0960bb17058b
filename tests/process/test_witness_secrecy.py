"""A witness learns nothing of the secrets and identities, and its certificate gives it no other access (docs/security.md)."""
import contextlib
import http.client
import http.server
import json
import pathlib
import re
import ssl
import threading
import time
import uuid

import pytest

import groups
from cluster import ACCOUNT, DOOR_OFFSETS, eventually
from groups import EAST, WEST
from test_canary import files_below, forms, hits, memory_of
from test_group_automatic import both_ways, links, write
from test_group_home import create_user, iam, start
from test_group_keys import create_key, kms
from test_witness import value
from witness import OPTIONS, WITNESS, deployment, wait_protected

REJECTED = "redoubt_witness_rejected_messages_total"

pytestmark = pytest.mark.never_repeated("a check of access")


def plant_canaries(cluster):
    """Stores a random text in each place that a client can fill. Returns them, and the identifiers that the server has made."""
    canaries = {what: f"{what}-{uuid.uuid4().hex}" for what in
                ("name", "value", "description", "tag", "label", "token", "policy", "user", "permission", "alias", "purpose")}
    client, name = cluster.client(EAST), groups.PREFIX + canaries["name"]
    key = create_key(cluster, Description=canaries["purpose"])
    kms(cluster, EAST).create_alias(AliasName="alias/" + canaries["alias"], TargetKeyId=key)
    client.create_secret(Name=name, SecretString=canaries["value"], Description=canaries["description"], KmsKeyId=key,
                         Tags=[{"Key": canaries["tag"], "Value": canaries["tag"]}])
    client.put_secret_value(SecretId=name, SecretString=canaries["value"] + "2", ClientRequestToken=canaries["token"],
                            VersionStages=[canaries["label"]])
    client.put_resource_policy(SecretId=name, ResourcePolicy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Deny", "Principal": {"AWS": ACCOUNT}, "Action": "secretsmanager:DeleteSecret", "Resource": "*",
         "Condition": {"StringEquals": {"aws:PrincipalTag/team": canaries["policy"]}}}]}))
    create_user(cluster, EAST, canaries["user"])
    iam(cluster, EAST).put_user_policy(UserName=canaries["user"], PolicyName="p", PolicyDocument=json.dumps(
        {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "secretsmanager:*",
                                                 "Resource": f"arn:aws:secretsmanager:*:*:secret:{canaries['permission']}"}]}))
    access = iam(cluster, EAST).create_access_key(UserName=canaries["user"])["AccessKey"]
    return {**canaries, "key id": key.rpartition("/")[2], "access key id": access["AccessKeyId"], "secret access key": access["SecretAccessKey"],
            "root key id": cluster.access_key, "root secret": cluster.secret_key}


def traces(cluster, place, needles):
    """Returns the needles that the running place has in its memory, its folder or its log."""
    memory = (chunk for chunk in memory_of(cluster.processes[place].pid) if chunk.count(0) < len(chunk))
    return (hits(memory, needles) | hits((data for _, data in files_below(cluster.node_folder(place))), needles)
            | hits([cluster.log_path(place).read_bytes()], needles))


def test_the_witness_has_no_trace_of_what_it_has_kept():
    """The witness hands everything to the other site, and takes part in every command that concerns it."""
    with deployment(options=(*OPTIONS, "--take-keys"), log_level="debug") as cluster:
        cluster.spoil(links(*both_ways((EAST, WEST)), cut=True))
        canaries = plant_canaries(cluster)
        needles = {f"{what} as {form}": needle for what, text in canaries.items() for form, needle in forms(text).items()
                   if form in ("raw", "hex") or form.startswith("base64")}
        readable = {what: canaries[what].encode() for what in ("name", "user", "tag", "access key id")}
        assert traces(cluster, EAST, readable) == set(readable)  # the search finds what a full member has
        cluster.kill(EAST)
        write(cluster, WEST)
        create_user(cluster, WEST, "next")
        assert value(cluster, WEST, groups.PREFIX + canaries["name"], VersionStage=canaries["label"]) == canaries["value"] + "2"
        start(cluster, EAST)
        wait_protected(cluster, WEST)
        groups.switchover(cluster, EAST)
        for words in (("status",), ("failover-group", "test", groups.GROUP), ("failover-group", "conflicts")):
            groups.run(cluster, EAST, *words)
        assert traces(cluster, WITNESS, needles) == set()


def peer_port(cluster, place):
    return int(cluster.endpoint(place).rpartition(":")[2]) + DOOR_OFFSETS[1]


def send_as(cluster, sender, receiver, method, path, body=b"{}", headers=None):
    """Calls the peer listener of `receiver` with the certificate of `sender`. Returns the response and its body."""
    context = ssl.create_default_context(cafile=cluster.data / "ca.crt")
    context.check_hostname = False
    context.load_cert_chain(cluster.node_folder(sender) / "node.crt", cluster.node_folder(sender) / "node.key")
    with contextlib.closing(http.client.HTTPSConnection("127.0.0.1", peer_port(cluster, receiver), timeout=20, context=context)) as connection:
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        return response, response.read()


def test_the_certificate_of_a_witness_opens_only_the_paths_of_its_vote():
    """tests/unit/api/peer/peer_rows.c has the table of all paths. This test shows that a real certificate reaches that table as a witness's."""
    source = (pathlib.Path(__file__).parents[2] / "api/listeners/peer_listener.c").read_text()
    paths = set(re.findall(r'\{"POST", "(/v1/[a-z/-]+)"', source)) - {"/v1/join", "/v1/invitation", "/v1/replicate"}
    assert {"/v1/forward", "/v1/identities/apply", "/v1/groups/value"} <= paths
    with deployment(has_faults=False) as cluster:
        assert send_as(cluster, WITNESS, EAST, "POST", "/v1/ping")[0].status == 200
        assert send_as(cluster, WEST, EAST, "POST", "/v1/groups/list")[0].status == 200
        for path in sorted(paths | {"/v1/directory", "/v1/keys/exchange", "/v1/snapshot"}):
            assert send_as(cluster, WITNESS, EAST, "POST", path)[0].status == 403, path


@contextlib.contextmanager
def relay(cluster, change):
    """Passes the witness's requests on to the second site, after `change` has seen each body. The relay has the keys of both."""
    class Handler(http.server.BaseHTTPRequestHandler):
        protocol_version = "HTTP/1.1"

        def do_POST(self):
            body = change(self.rfile.read(int(self.headers["Content-Length"])))
            response, answer = send_as(cluster, WITNESS, WEST, "POST", self.path, body, {"Content-Type": self.headers["Content-Type"] or ""})
            self.send_response(response.status)
            self.send_header("Content-Length", str(len(answer)))
            self.end_headers()
            self.wfile.write(answer)

        def log_message(self, *arguments):
            pass
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(cluster.node_folder(WEST) / "node.crt", cluster.node_folder(WEST) / "node.key")
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.socket = context.wrap_socket(server.socket, server_side=True)
        server.handle_error = lambda *arguments: None  # the witness ends its connections at any time
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server.server_address[1]
        server.shutdown()


def test_a_site_takes_no_value_that_the_witness_has_changed():
    """tests/unit/replication/groups/witness_items.c changes every byte of an item, and swaps its parts."""
    is_lying = threading.Event()
    large = "v" * 20_000

    def change(body):
        middle = len(body) // 2
        return body[:middle] + bytes([body[middle] ^ 1]) + body[middle + 1:] if is_lying.is_set() and len(body) > len(large) else body
    with deployment() as cluster, relay(cluster, change) as port:
        cluster.stop(WITNESS)
        cluster.config(WITNESS).write_text(cluster.config(WITNESS).read_text().replace(f":{peer_port(cluster, WEST)}\n", f":{port}\n"))
        start(cluster, WITNESS)
        wait_protected(cluster)
        cluster.spoil(links(*both_ways((EAST, WEST)), cut=True))
        cluster.client(EAST, retries=3).create_secret(Name="app/large", SecretString=large)
        is_lying.set()
        cluster.kill(EAST)
        eventually(lambda: cluster.metric(WEST, REJECTED) > 0, every=0.1, what="a rejected message")
        time.sleep(1)
        assert groups.show(cluster, WEST)["primary"] == EAST
        is_lying.clear()
        write(cluster, WEST)
        assert value(cluster, WEST, "app/large") == large
