"""What an attacker tries, class by class: each test fails where the defence is taken out. Two accounts share the regions; the second one is his.

| class | here | also |
|---|---|---|
| a signature for another method, host, region, service, time | test_a_signature_is_for_one_request | test_presigned, test_sts, unit/crypto/sigv4/sigv4 |
| headers that are unsigned or doubled | test_headers_that_nobody_signed | test_wire, unit/crypto/sigv4/sigv4 |
| the token of another session | | test_sessions.test_tokens_of_others, test_wire.test_session_in_the_header |
| a key that was revoked | test_a_revoked_key_signs_nothing, test_what_a_thief_made_of_a_key_ends_too | unit/api/pipeline_group, test_sessions |
| what there is, told by text | test_keys_that_sign_nothing_look_alike, test_another_accounts_things_look_like_nothing | |
| what there is, told by time | | unit/api/request: an unknown key costs a whole signature |
| page tokens, version ids, ARNs, ciphertexts of another account | test_tokens_and_ids_of_another_account | unit/api/operations/next_token |
| a confused deputy | test_no_client_speaks_for_a_node | unit/api/access/authorize (keys by way of secrets), unit/api/sts/sessions (ExternalId) |
| JWT: algorithms and keys mistaken for others | | unit/api/access/web_identity |
| a secret in any output, at any log level | test_no_canary_at_any_log_level | test_canary (memory, disks), test_kms |

Within an account AccessDenied names the ARN of what is there, and repeats the name of what is not, as AWS does (docs/reference/aws.md 1.7).
"""
import base64
import datetime
import http.client
import json
import ssl
import urllib.request
import uuid

import botocore.config
import pytest
from botocore.exceptions import ClientError

from cluster import ACCOUNT, DOOR_OFFSETS, Cluster, create_client, eventually, wait_in_sync
from wire import FORM_TYPE, JSON_TYPE, Signer, address, send, stamp

pytestmark = pytest.mark.never_repeated("a check of access")

THEIRS = "999999999999"  # the attacker's account
THEIR_KEY = {"AccessKeyId": "AKIATHEIRS", "SecretAccessKey": "the-secret-of-another-root"}
EAST, WEST = "us-east-1", "us-west-2"
JSON = {"Content-Type": JSON_TYPE}
LIST = {"X-Amz-Target": "secretsmanager.ListSecrets"}


@pytest.fixture(scope="module")
def running():
    with Cluster([EAST, WEST]) as cluster:
        with open(cluster.data / "credentials", "a", encoding="ascii") as file:
            file.write(f"{THEIR_KEY['AccessKeyId']} {THEIR_KEY['SecretAccessKey']} {THEIRS}\n")
        yield cluster.start()


def client(running, service, keys=None, region=EAST):
    """`keys` as IAM and STS give them; None: the root's of the account that is attacked."""
    keys = keys or {"AccessKeyId": running.access_key, "SecretAccessKey": running.secret_key}
    return create_client(
        service, region_name=region, endpoint_url=running.endpoint(region), aws_access_key_id=keys["AccessKeyId"],
        aws_secret_access_key=keys["SecretAccessKey"], aws_session_token=keys.get("SessionToken"),
        config=botocore.config.Config(retries={"total_max_attempts": 1}, parameter_validation=False))


def allow(action):
    return json.dumps({"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": action, "Resource": "*"}})


def trust(account):
    return json.dumps({"Version": "2012-10-17", "Statement": {
        "Effect": "Allow", "Principal": {"AWS": f"arn:aws:iam::{account}:root"}, "Action": "sts:AssumeRole"}})


def user_new(running, name, action="*"):
    """A user of the account that is attacked; his keys."""
    iam = client(running, "iam")
    iam.create_user(UserName=name)
    iam.put_user_policy(UserName=name, PolicyName="own", PolicyDocument=allow(action))
    return iam.create_access_key(UserName=name)["AccessKey"]


def refusal(call, **members):
    """Its code and message."""
    with pytest.raises(ClientError) as raised:
        call(**members)
    return raised.value.response["Error"]["Code"], raised.value.response["Error"]["Message"]


# --- signatures ---

def test_a_signature_is_for_one_request(running):
    signer = Signer(running)
    query = "Action=ListSecrets&Version=2017-10-17"
    good = signer.sign("GET", query)
    assert send(running, "GET", f"/?{query}", good).status == 200

    def again(method="GET", target=f"/?{query}", region=None, edit=("", ""), **headers):
        changed = {**good, **{name.replace("_", "-"): value for name, value in headers.items()}}
        changed["Authorization"] = changed["Authorization"].replace(*edit)
        return send(running, method, target, changed, region=region)
    mismatch = "The request signature we calculated does not match the signature you provided."
    for answer in (again("POST"), again(Host="secrets.example.com"), again(edit=(f"/{EAST}/", f"/{WEST}/")),
                   again(region=WEST, edit=(f"/{EAST}/", f"/{WEST}/")), again(X_Amz_Date=stamp(shift=1)),
                   again(target=f"/?{query}&MaxResults=1")):
        assert answer.code == "InvalidSignatureException" and answer.text.startswith(mismatch), answer
    # The name of the service is a part of what is signed, and has to be the one that is asked.
    for service, target, asked in (("kms", "secretsmanager.ListSecrets", "secretsmanager"), ("secretsmanager", "TrentService.ListKeys", "kms")):
        headers = Signer(running, service=service).sign(headers={**JSON, "X-Amz-Target": target}, body=b"{}")
        answer = send(running, headers=headers, body=b"{}")
        assert answer.text.startswith(f"Credential should be scoped to correct service: '{asked}'."), answer
        headers["Authorization"] = headers["Authorization"].replace(f"/{service}/", f"/{asked}/")
        assert send(running, headers=headers, body=b"{}").text.startswith(mismatch)
    # A quarter of an hour later it is worth nothing, as it stands.
    answer = send(running, "GET", f"/?{query}", Signer(running, timestamp=stamp(shift=-16 * 60)).sign("GET", query))
    assert answer.code == "InvalidSignatureException" and answer.text.startswith("Signature expired: "), answer


def test_headers_that_nobody_signed(running):
    good = Signer(running).sign(headers={**JSON, **LIST}, body=b"{}")
    assert send(running, headers=good, body=b"{}").status == 200
    # A signature that does not say what for would do for every operation.
    names = ("content-type", "host", "x-amz-date")
    loose = Signer(running).sign(headers={**JSON, **LIST}, body=b"{}", signed=names)
    assert send(running, headers=loose, body=b"{}").code == "InvalidSignatureException"
    assert send(running, headers=Signer(running).sign(headers={**JSON, **LIST}, body=b"{}", signed=("x-amz-date", "x-amz-target")),
                body=b"{}").code == "InvalidSignatureException"
    # A second one of a name that is signed, in front or behind: whichever of the two is read, nobody signed it alone.
    for name, value in (("x-amz-target", "secretsmanager.GetRandomPassword"), ("x-amz-date", stamp(shift=1)), ("content-type", FORM_TYPE),
                        ("authorization", good["Authorization"]), ("x-amz-security-token", "of-somebody-else")):
        for headers in ({name: value, **good}, {**good, name: value}):
            assert send(running, headers=headers, body=b"{}").status == 400, (name, headers)


# --- keys ---

def test_a_revoked_key_signs_nothing(running):
    """Neither what is signed from now on, nor what was before: a URL that is good for an hour."""
    keys = user_new(running, "revoked")
    signer = Signer(running, access_key=keys["AccessKeyId"], secret_key=keys["SecretAccessKey"])
    url = signer.presign("GET", {"Action": "ListSecrets"}, expires=3600)
    iam = client(running, "iam")
    for _ in range(2):  # the second time with a key that nodes remember
        assert send(running, "GET", url).status == 200
        iam.update_access_key(UserName="revoked", AccessKeyId=keys["AccessKeyId"], Status="Inactive")
        assert send(running, "GET", url).code == "UnrecognizedClientException"
        iam.update_access_key(UserName="revoked", AccessKeyId=keys["AccessKeyId"], Status="Active")
    assert send(running, "GET", url).status == 200
    iam.delete_access_key(UserName="revoked", AccessKeyId=keys["AccessKeyId"])
    assert send(running, "GET", url).code == "UnrecognizedClientException"


def test_what_a_thief_made_of_a_key_ends_too(running):
    """A session outlives the key that it was made with, as in AWS; what ends it is in docs/security.md."""
    keys = user_new(running, "robbed", "secretsmanager:ListSecrets")
    stolen = client(running, "secretsmanager", session_of(running, keys))
    client(running, "iam").delete_access_key(UserName="robbed", AccessKeyId=keys["AccessKeyId"])
    assert stolen.list_secrets()
    now = datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(seconds=1)
    client(running, "iam").put_user_policy(UserName="robbed", PolicyName="end", PolicyDocument=json.dumps({
        "Version": "2012-10-17", "Statement": {"Effect": "Deny", "Action": "*", "Resource": "*", "Condition": {
            "DateLessThan": {"aws:TokenIssueTime": now.strftime("%Y-%m-%dT%H:%M:%SZ")}}}}))
    assert refusal(stolen.list_secrets)[0] == "AccessDeniedException"


def test_keys_that_sign_nothing_look_alike(running):
    """Unknown, inactive, deleted, without its token, with another's: the answers do not differ by a byte, whatever the secret was."""
    iam = client(running, "iam")
    inactive, deleted, active = user_new(running, "inactive"), user_new(running, "deleted"), user_new(running, "active")
    iam.update_access_key(UserName="inactive", AccessKeyId=inactive["AccessKeyId"], Status="Inactive")
    iam.delete_access_key(UserName="deleted", AccessKeyId=deleted["AccessKeyId"])
    session = session_of(running, active)
    unknown = {"AccessKeyId": "AKIA" + "Q" * 16, "SecretAccessKey": "x" * 40}
    cases = [(inactive, None), (deleted, None), (unknown, None), (session, None), (active, session["SessionToken"]),
             (unknown, session["SessionToken"]), (session, "no-token-at-all")]
    answers = set()
    for keys, token in cases:
        for secret in (keys["SecretAccessKey"], "wrong"):
            signer = Signer(running, access_key=keys["AccessKeyId"], secret_key=secret)
            headers = signer.sign(headers={**JSON, **LIST, **({"X-Amz-Security-Token": token} if token else {})}, body=b"{}")
            answer = send(running, headers=headers, body=b"{}")
            lines = tuple(line for line in answer.lines if not line.lower().startswith(("date:", "x-amzn-requestid:")))
            answers.add((answer.status, lines, answer.body))
    assert len(answers) == 1, answers
    assert b"UnrecognizedClientException" in answers.pop()[2]


def session_of(running, keys, region=EAST):
    return client(running, "sts", keys, region).get_session_token()["Credentials"]


# --- another account ---

WRAPPED = {"PolicyArns": lambda x: [{"arn": x}], "AddReplicaRegions": lambda x: [{"Region": WEST, "KmsKeyId": x}]}
SAMPLES = {"SecretId": "mallory", "SecretString": "v", "ResourcePolicy": allow("secretsmanager:GetSecretValue"), "AliasName": "alias/mallory",
           "PolicyDocument": allow("s3:GetObject"), "AddReplicaRegions": [{"Region": WEST}], "RemoveReplicaRegions": [WEST], "TagKeys": ["k"],
           "RoleArn": f"arn:aws:iam::{THEIRS}:role/mallory", "AssumeRolePolicyDocument": trust(THEIRS), "NumberOfBytes": 32, "Status": "Inactive",
           "VersionStage": "AWSCURRENT", "VersionId": "v1", "Policy": "{}", "PolicyName": "default", "ReplicaRegion": WEST, "PrimaryRegion": WEST}
OF_KIND = {"string": "mallory", "blob": b"x", "integer": 1, "boolean": False, "list": [], "map": {}, "structure": {}}
NEEDS = {"PutSecretValue": ["SecretString"], "GenerateDataKey": ["NumberOfBytes"], "GenerateDataKeyWithoutPlaintext": ["NumberOfBytes"],
         "RetireGrant": ["GrantId"]}
NEW = {"CreateSecret": "Name", "CreateUser": "UserName", "CreateRole": "RoleName"}


@pytest.fixture(scope="module")
def mallory(running):
    """A user of the other account who may do everything there, and has one thing of each kind."""
    iam = client(running, "iam", THEIR_KEY)
    iam.create_user(UserName="mallory")
    iam.put_user_policy(UserName="mallory", PolicyName="all", PolicyDocument=allow("*"))
    keys = iam.create_access_key(UserName="mallory")["AccessKey"]
    iam.create_role(RoleName="mallory", AssumeRolePolicyDocument=trust(THEIRS))
    client(running, "secretsmanager", keys).create_secret(Name="mallory", SecretString="v")
    kms = client(running, "kms", keys)
    kms.create_alias(AliasName="alias/mallory", TargetKeyId=kms.create_key()["KeyMetadata"]["KeyId"])
    session_of(running, keys)
    return keys


def hidden_things(running):
    """[(services, members that name such a thing, one that is there, one that is not)], of the account that is attacked."""
    secrets, kms, iam = client(running, "secretsmanager"), client(running, "kms"), client(running, "iam")
    plain = secrets.create_secret(Name="hidden/plain", SecretString="v")["ARN"]
    guarded = secrets.create_secret(Name="hidden/guarded", SecretString="v")["ARN"]
    secrets.put_resource_policy(SecretId=guarded, ResourcePolicy=json.dumps({"Version": "2012-10-17", "Statement": {
        "Effect": "Deny", "Principal": "*", "Action": "secretsmanager:Get*", "Resource": "*"}}))
    key = kms.create_key()["KeyMetadata"]["Arn"]
    alias = key.partition(":key/")[0] + ":alias/hidden"
    kms.create_alias(AliasName="alias/hidden", TargetKeyId=key)
    policy = iam.create_policy(PolicyName="Hidden", PolicyDocument=allow("*"))["Policy"]["Arn"]
    role = iam.create_role(RoleName="Hidden", AssumeRolePolicyDocument=trust(ACCOUNT))["Role"]["Arn"]
    return [("secretsmanager", ("SecretId",), plain, plain.replace("plain", "plane")),
            ("secretsmanager", ("SecretId",), plain[:-7], plain[:-7] + "x"),
            ("secretsmanager", ("SecretId",), guarded, guarded.replace("guarded", "guardxd")),
            ("secretsmanager", ("KmsKeyId", "AddReplicaRegions"), key, key[:-12] + "0" * 12),
            ("kms", ("KeyId", "TargetKeyId", "SourceKeyId", "DestinationKeyId"), key, key[:-12] + "0" * 12),
            ("kms", ("KeyId", "DestinationKeyId"), alias, alias + "x"),
            ("iam sts", ("PolicyArn", "PolicyArns", "PermissionsBoundary"), policy, policy + "x"),
            ("sts", ("RoleArn",), role, role + "x"),
            ("iam sts", ("AccessKeyId",), user_new(running, "hidden")["AccessKeyId"], "AKIA" + "Q" * 16)]


def calls(service, members, samples):
    """(operation, member, what else it needs) for each operation that takes one of these members."""
    model = service.meta.service_model
    for operation in model.operation_names:
        shape = model.operation_model(operation).input_shape
        for member in sorted(set(members) & set(shape.members if shape else ())):
            others = {*shape.required_members, *NEEDS.get(operation, ())} - {member, "ClientRequestToken"}
            yield operation, member, {name: samples.get(name, OF_KIND[shape.members[name].type_name]) for name in others}


def answer_about(service, operation, member, thing, others):
    """What it says, without the name."""
    if operation in NEW:
        others = {**others, NEW[operation]: "n" + uuid.uuid4().hex}
    call = getattr(service, botocore.xform_name(operation))
    try:
        answer = call(**others, **{member: WRAPPED.get(member, lambda x: x)(thing)})
    except ClientError as error:
        return error.response["Error"]["Code"], error.response["Error"]["Message"].replace(thing, "THING")
    return "done", json.dumps(answer.get("Errors")).replace(thing, "THING")


def test_another_accounts_things_look_like_nothing(running, mallory):
    """Every operation that takes a name: asked for what another account has, it answers as for what nobody has."""
    kms = client(running, "kms", mallory)
    samples = {**SAMPLES, "CiphertextBlob": kms.encrypt(KeyId="alias/mallory", Plaintext=b"v")["CiphertextBlob"]}
    answers = {}
    for services, members, there, none in hidden_things(running):
        for service in (client(running, name, keys) for name in services.split() for keys in (THEIR_KEY, mallory)):
            for operation, member, others in calls(service, members, samples):
                told = [answer_about(service, operation, member, thing, others) for thing in (there, none)]
                assert told[0] == told[1], (operation, member, there)
                answers[operation, member] = told[0]
    # What was refused for another reason would have told nothing.
    vain = {call for call, (code, _) in answers.items() if code in ("ValidationException", "ValidationError", "MalformedPolicyDocument")}
    known = {call for call, (code, _) in answers.items() if code not in ("UnknownOperationException", "InvalidAction")}
    assert len(known) > 70 and vain <= {("AssumeRole", "PolicyArns"), ("GetFederationToken", "PolicyArns"), ("GetAccessKeyInfo", "AccessKeyId")}, vain


def test_tokens_and_ids_of_another_account(running, mallory):
    """Things of the same names in both accounts, and what one account was given is tried in the other."""
    ours, theirs = client(running, "secretsmanager"), client(running, "secretsmanager", mallory)
    versions = {}
    for secrets in (ours, theirs):
        for name in ("twin/1", "twin/2", "twin/3"):
            versions[secrets, name] = secrets.create_secret(Name=name, SecretString="v")["VersionId"]
        secrets.put_secret_value(SecretId="twin/1", SecretString="w")
    filters = [{"Key": "name", "Values": ["twin/"]}]
    for call, arguments in (("list_secrets", {"MaxResults": 1, "Filters": filters}),
                            ("list_secret_version_ids", {"MaxResults": 1, "SecretId": "twin/1"})):
        token = getattr(ours, call)(**arguments)["NextToken"]
        assert getattr(ours, call)(**arguments, NextToken=token)
        assert refusal(getattr(theirs, call), **arguments, NextToken=token)[0] == "InvalidNextTokenException"
        assert refusal(ours.list_secrets, MaxResults=1, NextToken=token)[0] == "InvalidNextTokenException"  # nor for another question
    for name in ("twin/1", "twin/2"):
        assert refusal(theirs.get_secret_value, SecretId=name, VersionId=versions[ours, name])[0] == "ResourceNotFoundException"
        assert theirs.get_secret_value(SecretId=name, VersionId=versions[theirs, name])["SecretString"] == "v"
    ours, theirs = client(running, "kms"), client(running, "kms", mallory)
    keys = [ours.create_key()["KeyMetadata"]["KeyId"] for _ in range(2)]
    marker = ours.list_keys(Limit=1)["NextMarker"]
    assert refusal(theirs.list_keys, Limit=1, Marker=marker)[0] == "InvalidMarkerException"
    sealed = ours.encrypt(KeyId=keys[0], Plaintext=b"v")["CiphertextBlob"]
    assert refusal(theirs.decrypt, CiphertextBlob=sealed)[0] == "AccessDeniedException"
    assert refusal(theirs.decrypt, CiphertextBlob=sealed, KeyId="alias/mallory")[0] == "IncorrectKeyException"
    assert refusal(theirs.re_encrypt, CiphertextBlob=sealed, DestinationKeyId="alias/mallory")[0] == "AccessDeniedException"


# --- deputies ---

def at_the_peer_door(running, region, path, body, certificate=None):
    """What a region's door for other nodes says: (status, body). `certificate`: the node whose it is."""
    context = ssl.create_default_context(cafile=str(running.data / "ca.crt"))
    context.check_hostname = False
    if certificate is not None:
        context.load_cert_chain(running.node_folder(certificate) / "node.crt", running.node_folder(certificate) / "node.key")
    host, port = address(running, region)
    connection = http.client.HTTPSConnection(host, port + DOOR_OFFSETS[1], timeout=20, context=context)
    connection.request("POST", path, body)
    answer = connection.getresponse()
    return answer.status, answer.read()


def test_no_client_speaks_for_a_node(running):
    """Where a request came from, and when, is believed of nobody but those who forwarded it."""
    keys = user_new(running, "elsewhere", "secretsmanager:DescribeSecret")
    signer = Signer(running, access_key=keys["AccessKeyId"], secret_key=keys["SecretAccessKey"])

    def listed(address_range, **headers):
        policy = {"Version": "2012-10-17", "Statement": {"Effect": "Allow", "Action": "secretsmanager:ListSecrets", "Resource": "*",
                                                         "Condition": {"IpAddress": {"aws:SourceIp": address_range}}}}
        client(running, "iam").put_user_policy(UserName="elsewhere", PolicyName="from", PolicyDocument=json.dumps(policy))
        return send(running, headers=signer.sign(headers={**JSON, **LIST, **headers}, body=b"{}"), body=b"{}").status
    assert listed("127.0.0.0/8") == 200
    said = {"X-Forwarded-For": "10.1.2.3", "X-Real-IP": "10.1.2.3", "Forwarded": "for=10.1.2.3", "Client": "10.1.2.3"}
    assert listed("10.1.2.3/32", **said) == 400

    # A request of an hour ago, as a node would hand it on that took it then.
    then = stamp(shift=-3600)
    query = "Action=ListSecrets"
    headers = Signer(running, timestamp=then).sign("GET", query)
    old = f"GET /?{query} HTTP/1.1\r\n".encode() + "".join(f"{k}: {v}\r\n" for k, v in headers.items()).encode() + b"\r\n"
    taken = int(datetime.datetime.strptime(then, "%Y%m%dT%H%M%SZ").replace(tzinfo=datetime.timezone.utc).timestamp() * 1000)
    path = f"/v1/forward?client=10.1.2.3&tls=1&taken={taken:016x}"
    assert send(running, "POST", path, Signer(running).sign(body=old), old).code == "UnknownOperationException"
    assert at_the_peer_door(running, EAST, path, old)[0] == 403
    status, answer = at_the_peer_door(running, EAST, path, old, certificate=WEST)  # another region's clocks are not ours
    assert status == 200 and b"Signature expired: " in answer, answer
    assert at_the_peer_door(running, EAST, path, old, certificate=EAST)[0] == 403  # a node must also prove that it has the root key


# --- what gets out ---

LEVELS = {EAST: "debug", WEST: "info", "eu-west-1": "warn", "ap-south-1": "error"}


def outputs(cluster, region):
    """All that a region tells people and programs that have no key."""
    yield "log", cluster.log_path(region).read_text(errors="replace")
    yield "audit trail", "".join(path.read_text() for path in (cluster.node_data(region) / "audit").glob("events.log*"))
    for door in (cluster.metrics_endpoint(region) + "/metrics", cluster.metrics_endpoint(region) + "/status", cluster.endpoint(region) + "/health"):
        with urllib.request.urlopen(door, timeout=10) as answer:
            yield door, answer.read().decode()


def use_secrets(cluster, region, canary):
    """Secrets of every kind on their way through this region, to others, and into refusals. Returns those that the service made."""
    keys = {"AccessKeyId": cluster.access_key, "SecretAccessKey": cluster.secret_key}
    secrets = cluster.client(region)
    others = [other for other in cluster.regions if other != region]
    name = f"canary/{region}"
    secrets.create_secret(Name=name, SecretString=canary, AddReplicaRegions=[{"Region": other} for other in others])
    wait_in_sync(secrets, name, others)
    for via in cluster.regions:
        assert cluster.client(region, via=via).get_secret_value(SecretId=name)["SecretString"] == canary
        refusal(cluster.client(region, via=via, secret_key=canary).put_secret_value, SecretId=name, SecretString=canary)
        refusal(cluster.client(region, via=via).create_secret, Name=name, SecretString=canary)
    refusal(secrets.put_secret_value, SecretId=name, SecretString=canary * 2000)
    kms = cluster.client(region, service="kms")
    key = kms.create_key()["KeyMetadata"]["KeyId"]
    sealed = kms.encrypt(KeyId=key, Plaintext=canary.encode())["CiphertextBlob"]
    assert kms.decrypt(CiphertextBlob=sealed)["Plaintext"] == canary.encode()
    session = session_of(cluster, keys, region)
    sts = cluster.client(region, service="sts")
    refusal(sts.assume_role_with_web_identity, RoleArn=f"arn:aws:iam::{ACCOUNT}:role/none", RoleSessionName="x1", WebIdentityToken=canary)
    refusal(cluster.client(region, access_key=session["AccessKeyId"], secret_key=session["SecretAccessKey"],
                           session_token=canary).list_secrets)
    url = Signer(cluster, region=region).presign("GET", {"Action": "GetSecretValue", "SecretId": name, "SecretString": canary})
    for via in cluster.regions:
        assert send(cluster, "GET", url.replace("&X-Amz-Date", "&x=%&X-Amz-Date"), region=via).status == 400
        send(cluster, "GET", url, region=via)
    return [cluster.secret_key, session["SecretAccessKey"], session["SessionToken"][:64], url.rpartition("=")[2]]


def test_no_canary_at_any_log_level():
    """In each region another level, all of them in the way of the same secrets. A signature is one, too: it is good for an hour."""
    with Cluster(list(LEVELS)) as cluster:
        for region, level in LEVELS.items():
            text = cluster.config(region).read_text()
            assert "log_level = warn" in text
            cluster.config(region).write_text(text.replace("log_level = warn", f"log_level = {level}"))
        cluster.start()
        canary = "canary-" + uuid.uuid4().hex
        needles = [canary, base64.b64encode(canary.encode()).decode()[:-4]]
        for region in cluster.regions:
            needles += use_secrets(cluster, region, canary)
        for region in cluster.regions:
            for place, text in outputs(cluster, region):
                assert not [needle for needle in needles if needle in text], (region, place)
        assert "event=request.done" in cluster.log_path(EAST).read_text()  # it did say all that it can
