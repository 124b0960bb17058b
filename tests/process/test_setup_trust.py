"""Who can add a region, what becomes of invitations, and nodes that do without the root's access key. The machines are those of test_setup.py."""
import http.client
import json
import random
import re
import signal
import socket
import ssl
import subprocess

import botocore.auth
import botocore.awsrequest
import botocore.config
import botocore.credentials
import botocore.exceptions
import botocore.session
import pytest

from cluster import BINARY, eventually, wait_in_sync
from test_setup import ASIA, EAST, EUROPE, WEST, Machine, client, exported, redoubt

pytestmark = pytest.mark.never_repeated("a check of access")

ACCOUNT = "123456789012"


@pytest.fixture(name="new_machine", scope="module")
def machine_factory(tmp_path_factory):
    folder, network = tmp_path_factory.mktemp("m"), f"127.{random.randrange(2, 250)}.{random.randrange(250)}"
    machines = []

    def new_machine():
        machines.append(Machine(folder / str(len(machines)), f"{network}.{len(machines) + 1}"))
        return machines[-1]

    yield new_machine
    for machine in machines:
        if machine.process is not None:
            machine.process.kill()
            machine.process.wait()


def joined(machine, invitation):
    machine.join(invitation)
    return machine.start()


@pytest.fixture(name="east", scope="module")
def first_region(new_machine):
    return new_machine().init().start()


@pytest.fixture(name="west", scope="module")
def second_region(new_machine, east):
    machine = new_machine()
    return joined(machine, *east.invite(f"{WEST}={machine.host}"))


@pytest.fixture(name="aws", scope="module")
def silent_service(tmp_path_factory):
    """Makes aws: addresses. The port is bound but does not listen, and the credentials are missing, so that nothing is ever sent."""
    with socket.socket() as port:
        port.bind(("127.0.0.1", 0))
        missing = tmp_path_factory.mktemp("aws") / "missing"
        yield lambda host="127.0.0.1": f"aws:http://{host}:{port.getsockname()[1]}?credentials={missing}"


def post(machine, port, path, body, headers=None, caller=None):
    """`caller` is the machine whose node certificate is shown."""
    context = ssl.create_default_context(cafile=machine.folder / "ca.crt")
    context.check_hostname = False
    if caller is not None:
        context.load_cert_chain(caller.folder / "node.crt", caller.folder / "node.key")
    connection = http.client.HTTPSConnection(machine.host, port, context=context, timeout=60)
    connection.request("POST", path, body, headers or {})
    response = connection.getresponse()
    answer = response.status, response.read().decode(errors="replace")
    connection.close()
    return answer


def signed(machine, env, operation, body, region=EAST):
    request = botocore.awsrequest.AWSRequest("POST", f"https://{machine.host}:7400/", data=json.dumps(body),
                                             headers={"X-Amz-Target": f"redoubt.{operation}", "Content-Type": "application/x-amz-json-1.1"})
    key = botocore.credentials.Credentials(env["AWS_ACCESS_KEY_ID"], env["AWS_SECRET_ACCESS_KEY"], env.get("AWS_SESSION_TOKEN"))
    botocore.auth.SigV4Auth(key, "redoubt", region).add_auth(request)
    return post(machine, 7400, "/", request.data, dict(request.headers))


def peers(machine):
    return {row["name"]: row for row in json.loads(machine.run("region", "list", "--json").stdout)["regions"]}


def records(machine, event):
    lines = [line for path in sorted((machine.folder / "data" / "audit").iterdir()) if path.is_file()
             for line in path.read_text(errors="replace").splitlines() if f'"eventName":"{event}"' in line]
    return [json.loads(line) for line in lines]


def invitations(machine, status=0):
    return json.loads(machine.run("invitation", "list", "--json", status=status).stdout)


# --- adding a region ---

def test_add_region_is_refused_to_signed_requests(east, west, aws):
    before = peers(east), peers(west)
    for region, name, addresses in (EAST, WEST, aws()), (EAST, EUROPE, f"{west.host}:7500"), (WEST, EAST, aws()):
        status, answer = signed(east, east.admin(), "AddRegion", {"region": name, "addresses": addresses}, region)
        assert status != 200 and "AccessDeniedException" in answer and f"`redoubt region add` on a node of {region}" in answer
    assert (peers(east), peers(west)) == before
    assert records(east, "AddRegion")[-1]["userIdentity"]["type"] == "Root"


def test_a_redoubt_peer_never_becomes_an_aws_peer(new_machine, east, aws):
    name, machine = "ca-central-1", new_machine()
    far = joined(machine, *east.invite(f"{name}={machine.host}"))
    here, there = client(east.admin()), client(far.admin())
    here.create_secret(Name="ours", SecretString="s", AddReplicaRegions=[{"Region": name}])
    there.create_secret(Name="theirs", SecretString="s", AddReplicaRegions=[{"Region": EAST}])
    wait_in_sync(here, "ours", [name])
    wait_in_sync(there, "theirs", [EAST])
    add = ("region", "add", name, "--address", aws())
    assert "is a Redoubt region" in east.run(*add, status=1).stderr
    far.stop()
    east.run("region", "remove", name, "--force")
    assert "still replicated to a former peer" in east.run(*add, status=1).stderr
    here.remove_regions_from_replication(SecretId="ours", RemoveReplicaRegions=[name])
    assert "still replicas from a former peer" in east.run(*add, status=1).stderr
    here.stop_replication_to_replica(SecretId="theirs")

    # Nothing carries the name any more. An aws: peer can come back to its own links.
    east.run(*add)
    here.replicate_secret_to_regions(SecretId="ours", AddReplicaRegions=[{"Region": name}])
    east.run("region", "remove", name, "--force")
    east.run(*add)
    east.run("region", "remove", name, "--force")


def test_plain_http_is_for_loopback_only(east, aws):
    plain = aws("0.0.0.0")  # this machine too, but no loopback address
    for address in plain, f"{aws()}&role_endpoint={plain.removeprefix('aws:').split('?')[0]}":
        assert "loopback only" in east.run("region", "add", "sa-east-1", "--address", address, status=1).stderr
    other = east.folder / "other.conf"
    other.write_text(f"{east.config.read_text()}\n[peers]\nsa-east-1 = {plain}\n")
    done = redoubt("config", "check", "--config", other, status=1)
    assert "loopback only" in done.stdout + done.stderr


def test_a_peer_introduces_only_new_redoubt_regions(new_machine, east, west, aws):
    name, host = "eu-north-1", new_machine().host
    assert EAST not in west.run("invite", f"{name}={host}").stderr
    assert peers(east)[name]["addresses"] == f"{host}:7500"
    assert records(east, "IntroduceRegion")[-1]["userIdentity"] == {"type": "Region", "principalId": WEST}

    def introduce(region, addresses, caller=west):
        return post(east, 7500, "/v1/regions/introduce", json.dumps({"region": region, "addresses": addresses}), caller=caller)[0]

    assert introduce(name, f"{host}:7500") == 200
    assert introduce(name, f"{host}:7501") == 409
    assert introduce("eu-south-1", aws()) == introduce("eu-south-1", f"{host}:7500", caller=None) == 403
    for machine in east, west:
        machine.run("region", "remove", name)
    assert introduce(name, f"{host}:7500") == 409
    assert peers(east)[name]["removed"] and "eu-south-1" not in peers(east)


# --- invitations ---

def test_an_invitation_ends_with_its_region(new_machine, east, west):
    name, machine = "eu-west-2", new_machine()
    first, = east.invite(f"{name}={machine.host}")
    east.run("region", "remove", name)
    assert "does not have this invitation" in machine.join(first, status=1).stderr and not machine.names()

    # It stays void when the region is invited again, even if its file comes back.
    second, = east.invite(f"{name}={machine.host}")
    path, = (east.folder / "data" / "invitations").iterdir()
    content = path.read_bytes()
    east.run("region", "remove", name)
    east.invite(f"{name}={machine.host}")
    path.touch(0o600)
    path.write_bytes(content)
    assert "does not have this invitation" in machine.join(second, status=1).stderr and not machine.names()
    for region in east, west:
        region.run("region", "remove", name)
    assert invitations(east)["invitations"] == []


def test_invitations_are_listed_revoked_and_recorded(new_machine):
    a, b, c = new_machine().init().start(), new_machine(), new_machine()
    for_b, for_c = a.invite(b.host, f"{WEST}={c.host}")
    rows = {row["kind"]: row for row in invitations(a)["invitations"]}
    assert [(rows[kind]["region"], rows[kind]["address"]) for kind in ("node", "region")] == [(EAST, f"{b.host}:7500"), (WEST, f"{c.host}:7500")]
    assert [record["requestParameters"] for record in records(a, "CreateInvitation")] == [rows["node"], rows["region"]]
    assert records(a, "CreateInvitation")[0]["userIdentity"]["type"] == "Administrator"
    assert post(a, 7500, "/v1/invitation", bytes(32))[0] == 404 and not records(a, "FetchInvitation")

    joined(b, for_b)
    fetched, = records(a, "FetchInvitation")
    assert fetched["userIdentity"] == {"type": "Invitation", "principalId": rows["node"]["id"]} and fetched["requestParameters"] == rows["node"]
    assert fetched["sourceIPAddress"].startswith("127.") and "errorCode" not in fetched
    assert "whether it was used" in a.run("invitation", "revoke", rows["node"]["id"], status=1).stderr

    # Another node of the region sees the invitation that is left, and revokes it.
    assert invitations(b) == {"invitations": [rows["region"]], "missing_nodes": []}
    assert re.search(rf"{rows['region']['id']} +region +{WEST}", b.run("invitation", "list").stdout)
    assert f"redoubt region remove {WEST}" in b.run("invitation", "revoke", rows["region"]["id"]).stdout
    assert "was revoked" in c.join(for_c, status=1).stderr and not c.names()
    revoked, = records(a, "RevokeInvitation")
    assert revoked["requestParameters"] == rows["region"] and revoked["userIdentity"]["principalId"].startswith("uid")
    assert for_c.split("-")[1] not in redoubt("invitation", "revoke", for_c, "--config", a.config, status=1).stderr

    a.process.kill()
    assert invitations(b, status=1)["missing_nodes"] == [rows["node"]["node"]]
    assert "a node that did not answer" in b.run("invitation", "revoke", "1" * 16, status=1).stderr
    b.process.kill()


# --- the root's access key ---

def emergency(machine):
    command = [BINARY, "access-key", "emergency", "--config", machine.config]
    return exported(eventually(lambda: subprocess.run(command, capture_output=True, text=True, timeout=60).stdout, every=0.2,
                               what="the region has its key for sessions"))


def client_of_session(env, service):
    session = botocore.session.Session()
    return session.create_client(service, env["AWS_REGION"], endpoint_url=env["AWS_ENDPOINT_URL"], verify=env["AWS_CA_BUNDLE"],
                                 aws_access_key_id=env["AWS_ACCESS_KEY_ID"], aws_secret_access_key=env["AWS_SECRET_ACCESS_KEY"],
                                 aws_session_token=env["AWS_SESSION_TOKEN"], config=botocore.config.Config(proxies={}))


def test_a_region_does_without_the_credentials_file(new_machine):
    a, b = new_machine().init(), new_machine()
    root, text = a.admin(), a.config.read_text()
    without = text.replace("credentials = credentials\n", "")
    a.config.write_text(without)
    assert "has never read a credentials file" in a.run("server", status=1).stderr
    a.config.write_text(text)
    a.start()
    client(root).create_secret(Name="app/db", SecretString="s1")
    ann = exported(a.run("user", "create", "ann", "--policy", "AdministratorAccess", "--env").stdout)

    # The file is deleted, and its key ends with the reload.
    (a.folder / "credentials").unlink()
    done = a.run("config", "check")
    assert "was deleted" in done.stdout + done.stderr
    a.process.send_signal(signal.SIGHUP)
    eventually(lambda: "server.reloaded" in a.log.read_text())
    assert "server.credentials_deleted" in a.log.read_text()
    with pytest.raises(botocore.exceptions.ClientError, match="UnrecognizedClient"):
        client(root).list_secrets()
    a.stop()
    a.config.write_text(text.replace("credentials = credentials\n", "credentials = mistyped\n"))
    assert "No such file" in a.run("server", status=1).stderr
    a.config.write_text(without)
    a.start()

    # The account still administers, and commands still mean it.
    assert signed(a, ann, "ListRegions", {})[0] == 200
    assert "ann" in a.run("user", "list").stdout
    assert "rotat" in a.run("rotation", "run", "app/db", status=1).stderr.lower()
    key = emergency(a)
    assert a.run("console").stdout.startswith("https://")
    assert "s1" in a.run("export", "secrets", "app/db", "--as", "plain-env").stdout
    (a.folder / "more.json").write_text('{"more": "s2"}')
    a.run("import", "json", a.folder / "more.json")
    assert client(ann).get_secret_value(SecretId="more")["SecretString"] == "s2"

    assert client_of_session(key, "sts").get_caller_identity()["Arn"] == f"arn:aws:iam::{ACCOUNT}:root"
    client_of_session(key, "iam").create_user(UserName="bob")
    record, = (record for record in records(a, "CreateEmergencyKey") if key["AWS_ACCESS_KEY_ID"] in str(record["responseElements"]))
    assert record["userIdentity"]["type"] == "Administrator"
    assert key["AWS_SECRET_ACCESS_KEY"] not in json.dumps(record) + a.log.read_text()

    # A new region gets no such file either. Its emergency key needs no home of the identities.
    joined(b, *a.invite(f"{WEST}={b.host}"))
    assert not {"credentials", "admin.env"} & set(b.names())
    eventually(lambda: signed(b, ann, "ListRegions", {}, WEST)[0] == 200, every=0.2)
    a.stop()
    client_of_session(emergency(b), "secretsmanager").create_secret(Name="in/need")
    assert json.loads(b.run("access-key", "emergency", "--json", "--account", "210987654321").stdout)["AccountId"] == "210987654321"
    b.run("key", "seal")
    assert "is sealed" in b.run("access-key", "emergency", status=1).stderr
    b.stop()


def test_an_isolated_region_gets_no_way_to_the_root(new_machine, east, west):
    far, later = new_machine(), new_machine()
    assert "--isolated is for new regions" in east.run("invite", far.host, "--isolated", status=1).stderr
    joined(far, re.search(r"redoubt1-\S+", east.run("invite", f"{ASIA}={far.host}", "--isolated").stdout)[0])
    assert "ca.key" not in far.names() and "home" not in far.config.read_text()
    assert east.admin()["AWS_ACCESS_KEY_ID"] not in (far.folder / "credentials").read_text()
    for env, machine, region in (east.admin(), far, ASIA), (far.admin(), east, EAST):
        with pytest.raises(botocore.exceptions.ClientError, match="UnrecognizedClient"):
            client(env, region, machine.host).list_secrets()
    client(east.admin()).create_secret(Name="shared", SecretString="s", AddReplicaRegions=[{"Region": ASIA}])
    wait_in_sync(client(east.admin()), "shared", [ASIA])
    assert client(far.admin()).get_secret_value(SecretId="shared")["SecretString"] == "s"

    def refusals(machine):
        paths = "directory", "identities/apply", "identities/call", "identities/end-sessions", "regions/introduce", "machines/invite", "endpoints"
        return {post(machine, 7500, f"/v1/{path}", "{}", caller=far) for path in paths}

    refused = {(403, "not for this certificate")}
    for machine in east, west:
        assert peers(machine)[ASIA]["isolated"] and {(status, text.strip()) for status, text in refusals(machine)} == refused
    assert post(east, 7500, "/v1/directory", "", caller=west)[0] != 403

    # A later region does not get it as a peer, and adding it again does not lift the isolation.
    later.join(*east.invite(f"{EUROPE}={later.host}"))
    assert ASIA not in later.config.read_text()
    fingerprint = re.search(r"authority +(\w+)", east.run("node", "token").stdout)[1]
    add = ("region", "add", ASIA, "--address", f"{far.host}:7500", "--ca-sha256", fingerprint)
    west.run("region", "remove", ASIA)
    west.run(*add)
    assert "isolated" in west.run("region", "list").stdout
    west.run(*add, "--isolated", "no")
    assert "isolated" not in peers(west)[ASIA]
