"""`redoubt secret` (docs/secret-commands.md)."""
import concurrent.futures
import json
import os
import pathlib
import shutil
import subprocess

import pytest

from app_commands import on_terminal, refusal, run, without
from cluster import BINARY, Cluster

REGION = "us-east-1"


@pytest.fixture(scope="module")
def region():
    with Cluster([REGION]) as cluster:
        yield cluster.start()


@pytest.fixture(scope="module")
def env(region):
    return without(region.environment(), "VISUAL", "EDITOR", "XDG_RUNTIME_DIR", "REDOUBT_ENDPOINTS")


@pytest.fixture(scope="module")
def api(region):
    return region.client(REGION)


def value(api, name):
    return api.get_secret_value(SecretId=name)["SecretString"]


def labels(api, name):
    return sorted(label for stages in api.describe_secret(SecretId=name)["VersionIdsToStages"].values() for label in stages)


def user_with(region, env, name, *actions):
    iam = region.client(REGION, service="iam")
    iam.create_user(UserName=name)
    statement = {"Effect": "Allow", "Action": [f"secretsmanager:{action}" for action in actions], "Resource": "*"}
    iam.put_user_policy(UserName=name, PolicyName="p", PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    key = iam.create_access_key(UserName=name)["AccessKey"]
    return {**env, "AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"]}


def test_values_come_back_byte_for_byte(env, api, tmp_path):
    texts = [b"plain", "\ufeffé\r\n😀\n\n".encode(), b"\x01" * 65536]
    for number, data in enumerate([*texts, bytes(range(256)) * 256, b"a\0b"]):
        member = "SecretString" if data in texts else "SecretBinary"
        answer = json.loads(run(env, "secret", "put", "bytes", "--json", data=data).stdout)
        stored = api.get_secret_value(SecretId="bytes")
        assert (answer["Created"], answer["VersionId"]) == (number == 0, stored["VersionId"])
        assert stored[member] == (data if member == "SecretBinary" else data.decode())
        assert run(env, "secret", "get", "bytes").stdout == data
    assert json.loads(run(env, "secret", "get", "bytes", "--json").stdout)["SecretBinary"] == "YQBi"
    (tmp_path / "file").write_bytes(b"text")
    run(env, "secret", "put", answer["ARN"], "--file", tmp_path / "file", "--binary")
    assert api.get_secret_value(SecretId="bytes")["SecretBinary"] == b"text"
    assert run(env, "secret", "get", answer["ARN"], "--stage", "AWSPREVIOUS").stdout == b"a\0b"
    assert run(env, "secret", "get", "bytes", "--version", answer["VersionId"]).stdout == b"a\0b"


def test_a_final_newline_is_kept_and_mentioned(env, api):
    assert b"--trim" in run(env, "secret", "put", "line", data=b"pw\n").stderr and value(api, "line") == "pw\n"
    assert run(env, "secret", "put", "line", "--trim", data=b"pw\r\n").stderr == b"" and value(api, "line") == "pw"
    assert run(env, "secret", "put", "line", data=b'{"a": 1}\n').stderr == b""


def test_a_byte_order_mark_is_kept_and_mentioned(env):
    for encoding, name in (("utf-8-sig", b"UTF-8,"), ("utf-16", b"UTF-16,")):
        assert name in run(env, "secret", "put", "marked", data="pw".encode(encoding)).stderr
        assert run(env, "secret", "get", "marked").stdout == "pw".encode(encoding)
    assert run(env, "secret", "put", "marked", "--binary", data=b"\xff\xfe").stderr == b""


def test_keys_are_read_and_written_without_touching_the_rest(env, api):
    text = '{ "pw": "a\\"\\u00e9\\u0000\\n", "n": 1.10,\n "big": 98765432109876543210, "a.b#c": {"x": ["}", null]}, "none": null, "empty": "" }\n'
    api.create_secret(Name="keys", SecretString=text)
    expected = {"pw": 'a"é\0\n', "n": "1.10", "big": "98765432109876543210", "a.b#c": '{"x": ["}", null]}', "none": "null", "empty": ""}
    assert {key: run(env, "secret", "get", f"keys#{key}").stdout.decode() for key in expected} == expected
    assert json.loads(run(env, "secret", "get", "keys#n", "--json").stdout)["Value"] == "1.10"
    run(env, "secret", "put", "keys#none", data=b'x"y')
    run(env, "secret", "put", "keys#new", data=b"z")
    assert value(api, "keys") == text.replace('"none": null', '"none": "x\\"y"').replace('"" }', '"","new":"z" }')
    assert labels(api, "keys") == ["AWSCURRENT", "AWSPREVIOUS"]
    api.create_secret(Name="no-value")
    run(env, "secret", "put", "no-value#k", data=b"v")
    assert (value(api, "no-value"), labels(api, "no-value")) == ('{"k":"v"}', ["AWSCURRENT"])


def test_concurrent_puts_of_keys_lose_none(env, api):
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        list(pool.map(lambda n: run(env, "secret", "put", f"race#k{n}", data=b"%d" % n), range(6)))
    assert json.loads(value(api, "race")) == {f"k{n}": str(n) for n in range(6)}


def test_refusals_name_the_cause_and_never_the_value(region, env, api):
    api.create_secret(Name="word", SecretString="hunter2")
    api.create_secret(Name="object", SecretString='{"a": "hunter2"}')
    for arguments, data, status, words in [
            (["get", "missing"], b"", 1, "cannot read missing"),
            (["get", "word#a"], b"", 1, "not a JSON object"),
            (["get", "object#b"], b"", 1, "no key 'b'"),
            (["get", "word#"], b"", 2, "is empty"),
            (["get", "a b"], b"", 2, "not a secret's name"),
            (["get", "word", "--version", ""], b"", 2, "--version is empty"),
            (["get", "word", "--endpoint", "host:1"], b"", 2, "must be https://"),
            (["put", "word", "hunter2"], b"", 2, "cannot be an argument"),
            (["put", "word"], b"", 1, "input is empty"),
            (["put", "word#a"], b"x", 1, "not a JSON object"),
            (["put", "object#a"], b"\xff", 1, "only UTF-8"),
            (["put", "word"], b"x" * 65537, 1, "65536"),
            (["delete", "object#a"], b"", 2, "whole secret"),
            (["list", "app*"], b"", 2, "without wildcards"),
            (["delete", "missing", "--without-recovery"], b"", 1, "cannot delete missing")]:
        message = refusal(env, "secret", *arguments, data=data, status=status)
        assert words in message and "hunter2" not in message and "xxxx" not in message, arguments
    assert (value(api, "word"), value(api, "object")) == ("hunter2", '{"a": "hunter2"}')
    assert "not authorized" in refusal(user_with(region, env, "lister", "ListSecrets"), "secret", "get", "word")
    assert "no server is set" in refusal(without(env, "AWS_ENDPOINT"), "secret", "list")


def test_a_terminal_hides_what_is_typed_and_shows_only_text(env, api):
    status, shown = on_terminal(env, "secret", "put", "typed", prompt=b"Value: ", typed=b"hunter3\x7f2\n")
    assert status == 0 and b"hunter" not in shown and value(api, "typed") == "hunter2"
    status, shown = on_terminal(env, "secret", "put", "typed", prompt=b"Value: ", typed=b"first\nsecond\n")
    assert status == 1 and b"only one line" in shown and value(api, "typed") == "hunter2"
    assert on_terminal(env, "secret", "put", "typed", prompt=b"Value: ", typed=b"x" * 5000 + b"\n")[0] == 0 and value(api, "typed") == "x" * 5000
    api.put_secret_value(SecretId="typed", SecretString="a\x1b[2J\u202e\nb")
    assert on_terminal(env, "secret", "get", "typed") == (0, b"a\\u001b[2J\\u202e\r\nb\r\n")
    api.put_secret_value(SecretId="typed", SecretBinary=b"\xff\x1b")
    status, shown = on_terminal(env, "secret", "get", "typed")
    assert status == 1 and b"binary" in shown and b"\x1b" not in shown


def test_a_grant_for_a_prefix_is_enough_to_list_it(region, env, api):
    def listed(*words):
        return [row["Name"] for row in json.loads(run(reader, "secret", "list", *words, "--json").stdout)["SecretList"]]

    names = [f"granted/{n:03}" for n in range(102)]
    for name in (*names, "granted-not"):
        api.create_secret(Name=name)
    api.delete_secret(SecretId=names[0])
    reader = user_with(region, env, "browser", "GetSecretValue")
    assert "ListSecrets" in refusal(reader, "secret", "list", "granted/")
    statement = {"Effect": "Allow", "Action": "redoubt:BrowseSecrets", "Resource": "arn:aws:secretsmanager:*:*:secret:granted/*"}
    region.client(REGION, service="iam").put_user_policy(UserName="browser", PolicyName="p",
                                                         PolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [statement]}))
    assert listed("granted") == listed() == names[1:] and listed("granted/00", "--deleted") == names[:10] and listed("other/") == []


def test_list_show_history_delete_and_restore(env, api):
    names = [f"many/{n:03}" for n in range(102)]
    for name in reversed(names):
        api.create_secret(Name=name, Description="a\x1b[2J\nb", Tags=[{"Key": "team", "Value": "blue"}])
    assert [row["Name"] for row in json.loads(run(env, "secret", "list", "many/", "--json").stdout)["SecretList"]] == names
    assert json.loads(run(env, "secret", "list", "nothing/", "--json").stdout) == {"SecretList": []}
    table = run(env, "secret", "list", "many/10").stdout.decode()
    assert [line.split()[0] for line in table.splitlines()] == ["NAME", *names[100:]] and "\x1b" not in table
    ids = [api.put_secret_value(SecretId=names[0], SecretString=f"hunter{n}")["VersionId"] for n in range(3)]
    rows = [line.split() for line in run(env, "secret", "history", names[0]).stdout.decode().splitlines()[1:]]
    assert [(row[0], row[2]) for row in rows] == list(zip(reversed(ids), ["AWSCURRENT", "AWSPREVIOUS", "-"]))
    page = run(env, "secret", "show", names[0]).stdout.decode()
    assert f"AWSCURRENT: {ids[2]}" in page and "team=blue" in page and "hunter" not in page and "\x1b" not in page

    assert b"secret restore" in run(env, "secret", "delete", names[0], "--recovery-days", "7").stdout
    assert "marked for deletion" in refusal(env, "secret", "put", names[0], data=b"x")
    assert run(env, "secret", "list", names[0]).stdout == b"" and b"deleted" in run(env, "secret", "list", names[0], "--deleted").stdout
    run(env, "secret", "restore", names[0])
    assert value(api, names[0]) == "hunter2"
    run(env, "secret", "delete", names[0], "--without-recovery")
    assert "cannot restore" in refusal(env, "secret", "restore", names[0])


def edit(env, tmp_path, name, script, status=0):
    """The editor runs `script` with the file as $1. Returns the result and the file's path."""
    (tmp_path / "editor").write_text(f'echo "$1" > {tmp_path}/path\nstat -f -c %T "$1" > {tmp_path}/kind\n'
                                     f'stat -c %a "$1" "${{1%/*}}" >> {tmp_path}/kind\n{script}\n')
    done = run({**env, "EDITOR": f"sh {tmp_path}/editor"}, "secret", "edit", name, status=status)
    assert (tmp_path / "kind").read_text().split() == ["tmpfs", "600", "700"]
    return done, pathlib.Path((tmp_path / "path").read_text().strip())


def test_edit_saves_only_a_change_and_leaves_no_file(env, api, tmp_path):
    first = api.create_secret(Name="edited", SecretString="one")["VersionId"]
    for script, status in [('echo >> "$1"', 0), (r'printf "\357\273\277one\r\n" > "$1"', 0),
                           ('echo two > "$1"; exit 1', 1), (': > "$1"', 1),
                           ('echo two > "$1"; kill -TERM $PPID; exec sleep 60', 1)]:
        assert not edit(env, tmp_path, "edited", script, status)[1].parent.exists()
        assert api.get_secret_value(SecretId="edited")["VersionId"] == first
    assert not edit(env, tmp_path, "edited", 'cp "$1" "$1~"; echo two > "$1.new"; mv "$1.new" "$1"')[1].parent.exists()
    assert (value(api, "edited"), labels(api, "edited")) == ("two", ["AWSCURRENT", "AWSPREVIOUS"])


@pytest.mark.parametrize("may_move_labels", [True, False])
def test_an_edit_that_cannot_be_saved_is_kept(region, env, api, tmp_path, may_move_labels):
    name = f"contested-{may_move_labels}"
    env = env if may_move_labels else user_with(region, env, "writer", "GetSecretValue", "PutSecretValue")
    api.create_secret(Name=name, SecretString='{"a": "1"}')
    for script, words, current, kept in [
            (f'printf theirs | {BINARY} secret put {name}#a; sed -i s/1/mine/ "$1"', "somebody else", '{"a": "theirs"}', '{"a": "mine"}'),
            ('echo "{broken" > "$1"', "no longer a JSON object", '{"a": "theirs"}', "{broken")]:
        done, path = edit(env, tmp_path, name, script, status=1)
        try:
            assert words in done.stderr.decode() and str(path) in done.stderr.decode()
            assert (value(api, name), path.read_text()) == (current, kept)
        finally:
            shutil.rmtree(path.parent)
    edit(env, tmp_path, name, 'sed -i s/theirs/ours/ "$1"')
    assert value(api, name) == '{"a": "ours"}'


def test_vim_is_told_to_keep_no_copies(env, api, tmp_path):
    api.create_secret(Name="vim", SecretString="1")
    (tmp_path / "vim.basic").write_text(f'#!/bin/sh\necho "vim $*" > {tmp_path}/arguments\n')
    (tmp_path / "vim.basic").chmod(0o700)
    (tmp_path / "vi").symlink_to("vim.basic")
    run({**env, "EDITOR": "vi", "PATH": f"{tmp_path}:{os.environ['PATH']}"}, "secret", "edit", "vim")
    assert (tmp_path / "arguments").read_text().startswith("vim -n -i NONE -c set noundofile")


def test_a_closed_stream_is_an_error(env, api):
    api.create_secret(Name="closed", SecretString="12345678")
    for line, words in (("get closed >&-", "could not be written"), ("put closed <&-", "Bad file descriptor")):
        done = subprocess.run(["sh", "-c", f'"$0" secret {line}', BINARY], env=env, stderr=subprocess.PIPE, text=True, timeout=60)
        assert done.returncode == 1 and words in done.stderr, line


def test_a_full_disk_is_an_error(env, api):
    api.create_secret(Name="full", SecretString="1")
    with open("/dev/full", "wb") as full:
        done = subprocess.run([BINARY, "secret", "get", "full"], env=env, stdout=full, stderr=subprocess.PIPE, timeout=60)
    assert done.returncode == 1 and b"could not be written" in done.stderr


@pytest.mark.parametrize("source", ["credentials", "config", "web identity"])
def test_an_identity_in_the_settings_of_aws_never_becomes_the_nodes_root(region, api, tmp_path, source):
    name = f"for-root/{source.replace(' ', '-')}"
    api.create_secret(Name=name, SecretString="hush")
    on_node = {**without(os.environ, "AWS_", "REDOUBT_ENDPOINTS"), "HOME": str(tmp_path), "REDOUBT_CONFIG": str(region.config(REGION))}

    def get(*options):
        return subprocess.run([BINARY, "secret", "get", name, *options], env=on_node, capture_output=True, text=True, timeout=60)
    assert get().stdout.strip() == "hush"
    (tmp_path / ".aws").mkdir()
    (tmp_path / ".aws" / source).write_text("[default]\naws_access_key_id = AKIAABCDEFGHIJKLMNOP\naws_secret_access_key = of-somebody-else\n")
    if source == "web identity":
        on_node.update(AWS_WEB_IDENTITY_TOKEN_FILE=str(tmp_path / ".aws" / source), AWS_ROLE_ARN="arn:aws:iam::123456789012:role/web")
    refused = get()
    assert (refused.returncode, refused.stdout) == (1, "") and f"use --config {region.config(REGION)}" in refused.stderr
    assert get("--config", region.config(REGION)).stdout.strip() == "hush"
    as_other = get("--endpoint", region.endpoint(REGION), "--region", REGION)
    assert as_other.returncode == 1 and as_other.stdout == "" and ("token" in as_other.stderr or "web identity" in as_other.stderr), as_other
