"""Files that people import, through the command line into a real region: no value is misread in silence, no row refuses a table, and a signal ends
the command. tests/unit/transfer/files has the details of each format."""
import base64
import json
import os
import pathlib
import re
import signal
import subprocess
import termios

import pytest

import page
from cluster import BINARY, Cluster, eventually
from dev import state_of

REGION = "us-east-1"
PAGE = pathlib.Path(__file__).resolve().parents[2] / "docs/reference/import-files.md"
SECONDS = 20
SECRET = "kind: Secret\nmetadata: {name: s}\n"


@pytest.fixture(scope="module")
def region():
    with Cluster(regions=[REGION]) as cluster:
        yield cluster.start()


def command(region, *arguments):
    return [BINARY, *map(str, arguments), "--config", str(region.config(REGION))]


class Importer:
    """Imports texts under a prefix of its own."""

    def __init__(self, region, prefix):
        self.region, self.prefix = region, prefix

    def run(self, kind, text, *options, status=0):
        """Returns the rows of the report by name, and keeps everything that was printed in `said`."""
        done = subprocess.run(command(self.region, "import", kind, "-", "--prefix", self.prefix, "--json", *options), input=text.encode(),
                              capture_output=True, timeout=SECONDS)
        self.said = (done.stdout + done.stderr).decode()
        assert done.returncode == status, self.said
        return {row["name"].removeprefix(self.prefix): row for row in json.loads(done.stdout or '{"secrets": []}')["secrets"]}

    def values(self):
        client = self.region.client(REGION)
        names = [secret["Name"] for secret in client.list_secrets(Filters=[{"Key": "name", "Values": [self.prefix]}])["SecretList"]]
        return {name.removeprefix(self.prefix): client.get_secret_value(SecretId=name)["SecretString"] for name in names}


@pytest.fixture
def importer(region):
    return Importer(region, f"t{os.urandom(4).hex()}/")


INTENDED = {
    "keepass": ("csv", '"Account","Login Name","Password","Web Site","Comments"\r\n"a","","p\\\\q\\"","",""\r\n', {"a": '{"Password":"p\\\\q\\""}'}),
    "crlf": ("csv", 'name,value\r\na,"b\r\nc"\r\n', {"a": "b\r\nc"}),
    "terraform": ("json", '{"a": {"sensitive": true, "type": "string", "value": "b"}}', {"a": "b"}),
    "infisical": ("json", '[{"key": "a", "value": "b", "type": "shared", "secretPath": "/"}]', {"a": "b"}),
    "alias": ("kubernetes", f"kind: Pod\nspec: {{a: &x b, c: *x}}\n---\n{SECRET}stringData: {{a: b}}\n", {"s": '{"a":"b"}'}),
    "merge": ("kubernetes", f"{SECRET}stringData: {{<<: {{a: x, c: !!binary ZA==}}, a: b}}\n", {"s": '{"a":"b","c":"d"}'}),
}


@pytest.mark.parametrize("case", INTENDED)
def test_the_intended_value_is_stored(importer, case):
    kind, text, values = INTENDED[case]
    importer.run(kind, text)
    assert importer.values() == values


def test_the_end_of_a_wrapped_key_is_no_name(importer):
    key = base64.b64encode(b"the quick brown fox jumps over the lazy dog, and then over a cat").decode()
    importer.run("env", f"KEY={key[:64]}\n{key[64:]}\nPORT=80\n", status=1)
    assert "line 1: this value is base64 that continues on the next line" in importer.said and key[64:-2] not in importer.said
    assert importer.values() == {}


def test_string_data_as_a_block_is_named(importer):
    rows = importer.run("kubernetes", f"{SECRET}data: {{a: Yg==}}\nstringData: |\n  password: hunter2\n", status=1)
    assert "stringData" in rows["s"]["note"] and "hunter2" not in importer.said
    assert importer.values() == {}


def test_a_second_sealed_file_is_named(region, importer, tmp_path):
    importer.run("env", "A=b\n")
    (tmp_path / "passphrase").write_text("correct horse battery staple\n")
    key = ("--passphrase", tmp_path / "passphrase")
    subprocess.run(command(region, "export", "secrets", f"{importer.prefix}*", "--out", tmp_path / "one", *key), check=True, timeout=SECONDS)
    one = (tmp_path / "one").read_bytes()
    (tmp_path / "two").write_bytes(one + one)
    done = subprocess.run(command(region, "import", "file", tmp_path / "two", *key), capture_output=True, text=True, timeout=SECONDS)
    assert done.returncode == 1 and f"`head -c {len(one)}` and `tail -c +{len(one) + 1}`" in done.stderr


def test_names_are_shown_first_and_stay_the_same(importer):
    rows = ["shop,https://shop.example,ann,p1", "shop,https://shop.example,bo,p2", "My bank,,ann,p3", "mail,,ann,p4"]
    passwords = {"shop/ann": "p1", "shop/bo": "p2", "My_bank": "p3", "mail": "p4"}
    text = "\n".join(["name,url,username,password", *rows])
    assert set(importer.run("csv", text, "--dry-run", status=3)) == set(passwords) and importer.values() == {}
    importer.run("csv", text)
    assert {name: json.loads(value)["password"] for name, value in importer.values().items()} == passwords
    again = importer.run("csv", "\n".join(reversed(rows)), "--columns", "name,url,username,password")
    assert {name: row["outcome"] for name, row in again.items()} == dict.fromkeys(passwords, "unchanged")


def test_one_row_does_not_refuse_the_table(importer):
    rows = importer.run("csv", 'name,value\na,b\nc,"hunter2\nd,e\n', status=1)
    assert rows["(line 3)"]["outcome"] == "refused" and "hunter2" not in importer.said
    assert importer.values() == {"a": "b", "d": "e"}


def test_many_tag_directives_are_refused_at_once(importer):
    importer.run("kubernetes", "".join(f"%TAG !t{i}! tag:x\n" for i in range(400_000)) + "---\nkind: Pod\n", status=1)
    assert "line 101: a document may have at most 100 %TAG directives" in importer.said


def interrupt(process, number):
    """Sends the signal once the command handles it and waits for something. Returns the command's standard error."""
    def is_waiting():
        caught = re.search(r"SigCgt:\s*(\w+)", pathlib.Path(f"/proc/{process.pid}/status").read_text())[1]
        return int(caught, 16) >> (number - 1) & 1 and state_of(process.pid) == "S"
    try:
        eventually(is_waiting, SECONDS, what="the command's wait")
        process.send_signal(number)
        assert process.wait(SECONDS) == 1
    finally:
        process.kill()
    return process.stderr.read()


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_ends_the_reading_of_a_file(region, number):
    with subprocess.Popen(command(region, "import", "csv", "-"), stdin=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        assert "interrupted" in interrupt(process, number)


def test_a_signal_ends_the_wait_for_a_passphrase(region):
    ours, theirs = os.openpty()
    arguments = command(region, "import", "file", "any", "--passphrase", "-")
    with open(ours, "rb"), open(theirs, "rb") as terminal:
        with subprocess.Popen(arguments, stdin=terminal, stderr=subprocess.PIPE, text=True) as process:
            eventually(lambda: not termios.tcgetattr(terminal)[3] & termios.ECHO, SECONDS, what="the prompt")
            assert "interrupted" in interrupt(process, signal.SIGINT)
        assert termios.tcgetattr(terminal)[3] & termios.ECHO


def test_a_signal_ends_the_wait_for_a_server_that_hangs(region, tmp_path):
    (tmp_path / "env").write_text("LATE=b\n")
    region.pause(REGION)
    try:
        with subprocess.Popen(command(region, "import", "env", tmp_path / "env"), stderr=subprocess.PIPE, text=True) as process:
            assert "interrupted" in interrupt(process, signal.SIGTERM)
    finally:
        region.resume(REGION)


def test_the_page_is_true(region):
    (_, table), (typed, shown) = page.steps(PAGE.read_text())
    (region.node_folder(REGION) / "logins.csv").write_text(table + "\n")
    command = [BINARY, *typed.removeprefix("sudo redoubt ").split(), "--config", region.config(REGION)]
    done = subprocess.run(command, cwd=region.node_folder(REGION), capture_output=True, text=True, timeout=SECONDS)
    assert done.stdout.strip() == shown.strip()


SOPS = "ENC[AES256_GCM,data:aHVudGVyMg==,iv:AAAA,tag:AAAA,type:str]"
STAND_INS = {SOPS: "sops decrypt", "<path:kv/data/app#password>": "argocd-vault-plugin generate",
             "db://u:<path:kv/data/app#pw | base64encode>@h": "Argo CD",
             "encrypted:B" + "hunter2/" * 17: "dotenvx decrypt", "$ANSIBLE_VAULT;1.1;AES256\n3132": "ansible-vault decrypt",
             "vault:secret/data/app#password": "redoubt import vault", "ref+awssecrets://app/db#/password": "vals eval",
             "op://prod/db/password": "op inject",
             "<hidden-by-infisical>": "Infisical", "ENC[PKCS7,AAAA]": "eyaml decrypt"}
LOOK_ALIKES = ["ENC[x]", "<path:x>", "<password>", "encrypted:yes", "vault:8200", "vault://host/data/x", "ref+1", "op://x",
               "$ANSIBLE", f"a file with {SOPS}"]


def manifests(member, values):
    return "\n".join(json.dumps({"kind": "Secret", "metadata": {"name": name}, member: {"key": value}}) for name, value in values.items())


WRITERS = {
    "env": lambda values: "".join(f"{name}='{value}'\n" for name, value in values.items()),
    "json": json.dumps,
    "json nested by Go": lambda values: json.dumps({name: {"a": [value]} for name, value in values.items()}).replace("<", "\\u003c"),
    "csv": lambda values: "name,value\n" + "".join(f'{name},"{value}"\n' for name, value in values.items()),
    "csv of logins": lambda values: "title,username,password\n" + "".join(f'{name},ann,"{value}"\n' for name, value in values.items()),
    "kubernetes": lambda values: manifests("stringData", values),
    "kubernetes in base64": lambda values: manifests("data", {name: base64.b64encode(value.encode()).decode() for name, value in values.items()}),
}


@pytest.mark.parametrize("form", WRITERS)
def test_ciphertext_and_placeholders_are_refused_and_real_values_are_not(importer, form):
    real = {f"real{n}": value for n, value in enumerate(LOOK_ALIKES)}
    rows = importer.run(form.split()[0], WRITERS[form]({**{f"s{n}": value for n, value in enumerate(STAND_INS)}, **real}), status=1)
    for n, advice in enumerate(STAND_INS.values()):
        assert advice in json.dumps(rows[f"s{n}"]), rows[f"s{n}"]
    assert importer.values().keys() == real.keys() and "hunter2" not in importer.said


@pytest.mark.parametrize("kind, text, options, advice", [
    ("env", f"A={SOPS}\nsops_age__list_0__map_enc=-----BEGIN AGE ENCRYPTED FILE-----\\nAA\\n-----END AGE ENCRYPTED FILE-----\\n\n"
     f"sops_mac={SOPS}\n", (), "`sops decrypt FILE | redoubt import env -`"),
    *((kind, f"a: {SOPS}\nsops:\n    mac: {SOPS}\n", (), "`sops decrypt --output-type json FILE | redoubt import json -`")
      for kind in ("env", "json", "csv")),
    ("env", f"[a]\nb = {SOPS}\n\n[sops]\nmac = {SOPS}\n", (), "--output-type json"),
    ("env", f"A=b\nB={SOPS}\n", ("--as", "one"), "ciphertext of sops"),
    ("json", '{"a": "b", "c": "<path:kv/data/a#b>"}', ("--as", "one"), "Argo CD"),
    ("env", "A=vault:secret/data/app#password\n", (), "line 1: the value is a reference to Vault"),
    ("kubernetes", SECRET + "data: {a: <path:kv/data/a#b>}\n", (), "Argo CD"),
    ("kubernetes", "kind: Secret\nmetadata: {name: s, annotations: {avp.kubernetes.io/path: kv/data/a}}\n"
     "stringData: {a: <password>}\n", (), "Argo CD"),
])
def test_a_refusal_names_the_tool_that_has_the_values(importer, kind, text, options, advice):
    importer.run(kind, text, *options, status=1)
    assert advice in importer.said and importer.values() == {}
