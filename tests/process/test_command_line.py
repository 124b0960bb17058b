"""These tests cover the ways to name a server and an identity, --json, the suggestions, `whoami`, `secret rollback` and `rotation enable`."""
import http.server
import json
import os
import random
import shlex
import ssl
import threading

import pytest

from app_commands import on_terminal
from cluster import Cluster, eventually
from functions import Functions, Template
from test_setup import EAST, WEST, Machine, exported, redoubt


@pytest.fixture(name="node", scope="module")
def a_node(tmp_path_factory):
    """A node as `redoubt init` sets it up, with TLS from its own authority."""
    machine = Machine(tmp_path_factory.mktemp("m") / "a", f"127.{random.randrange(2, 250)}.{random.randrange(250)}.1")
    made = json.loads(redoubt("init", "--region", EAST, "--host", machine.host, "--dir", machine.folder, "--json").stdout)
    assert made == {"region": EAST, "config": str(machine.config), "created": True}
    yield machine.start()
    machine.stop()


@pytest.fixture(name="remote", scope="module")
def a_profile(node):
    """The options and variables of an administrator at another machine, whose default profile has a wrong key."""
    admin, file = node.admin(), node.folder.parent / "aws-config"
    file.write_text(f"[default]\naws_access_key_id = AKIAWRONG\naws_secret_access_key = wrong\nregion = {WEST}\n[profile ops]\n"
                    f"aws_access_key_id = {admin['AWS_ACCESS_KEY_ID']}\naws_secret_access_key = {admin['AWS_SECRET_ACCESS_KEY']}\n")
    options = ["--endpoint", f"https://{node.host}:7400", "--profile", "ops", "--region", EAST, "--ca", node.folder / "ca.crt"]
    return options, {"AWS_CONFIG_FILE": str(file)}


def test_commands_for_secrets_use_the_local_node(node):
    redoubt("secret", "put", "local", "--config", node.config, text="first", HTTPS_PROXY="http://127.0.0.1:9")
    assert node.run("secret", "get", "local").stdout == "first"
    assert node.run("run", "--env", "VALUE=local", "--", "printenv", "VALUE").stdout == "first\n"
    assert json.loads(node.run("whoami", "--json").stdout)["Arn"] == "arn:aws:iam::123456789012:root"
    assert "GetSecretValue" in node.run("audit", "search", "--secret", "local").stdout
    assert "cannot be used together" in redoubt("secret", "list", "--config", node.config, "--profile", "p", status=2).stderr


def test_a_named_identity_never_becomes_the_root_of_the_node(node):
    file = node.folder.parent / "plain-config"
    file.write_text("[default]\n")
    for variables in ({"AWS_ACCESS_KEY_ID": "AKIAOTHER", "AWS_SECRET_ACCESS_KEY": "other"}, {"AWS_PROFILE": "default"}):
        assert "no server is set" in node.run("whoami", status=1, AWS_CONFIG_FILE=str(file), **variables).stderr
    assert "no server is set" in node.run("login", status=1, AWS_CONFIG_FILE=str(file)).stderr


@pytest.mark.parametrize("words", ["whoami", "secret list", "user list", "node list", "rotation status", "audit search", "region list"])
def test_the_same_options_name_a_server_for_all_commands(remote, words):
    options, variables = remote
    redoubt(*words.split(), *options, **variables)
    assert "token included in the request is invalid" in redoubt(*words.split(), *options[:2], *options[4:], status=1, **variables).stderr


def test_a_command_keeps_its_own_options_and_abbreviations(node, remote):
    options, variables = remote
    assert "--profile applies to a server at a URL" in node.run("user", "list", "--profile", "ops", status=2, **variables).stderr
    assert redoubt("access-key", "create", "--c", node.config, "--pro", "mine").stdout.startswith("[mine]\n")
    ann = exported(redoubt("user", "create", "ann", "--env", *options, **variables).stdout)
    assert os.path.samefile(ann["AWS_CA_BUNDLE"], node.folder / "ca.crt")
    assert redoubt("whoami", **ann).stdout.splitlines()[0].split() == ["Identity:", "arn:aws:iam::123456789012:user/ann"]
    assert "--ca FILE" in redoubt("status", "--help").stdout and redoubt("config", "set", "--help").stdout.count("  --region ") == 1


def test_a_certificate_error_names_its_cause(node, remote):
    options, variables = remote
    assert "not from a trusted CA\n" in redoubt("status", *options[:-2], status=1, **variables).stderr
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(node.folder / "api.crt", node.folder / "api.key")
    with http.server.HTTPServer((f"{node.host}9", 0), http.server.BaseHTTPRequestHandler) as elsewhere:
        elsewhere.socket = context.wrap_socket(elsewhere.socket, server_side=True)
        threading.Thread(target=elsewhere.handle_request, daemon=True).start()
        message = redoubt("status", "--endpoint", "https://%s:%d" % elsewhere.server_address, *options[2:], status=1, **variables).stderr
    assert "for another name" in message and "trusted" not in message


def test_commands_that_change_something_print_json(node):
    def result(*words, **more):
        return json.loads(node.run(*words, "--json", **more).stdout)
    account = {"account": "123456789012"}
    assert result("user", "create", "bob") == {**account, "name": "bob", "created": True}
    assert result("user", "create", "bob", "--if-missing") == {**account, "name": "bob", "created": False}
    assert result("group", "create", "staff")["created"] and result("user", "sign-out", "bob") == {**account, "user": "bob"}
    assert result("init", "--region", EAST, "--host", node.host, "--dir", node.folder, "--if-missing")["created"] is False
    node.invite(f"{WEST}={node.host}8")
    assert isinstance(result("region", "pause", WEST), dict) and isinstance(result("region", "resume", WEST), dict)
    assert result("invitation", "revoke", result("invitation", "list")["invitations"][0]["id"])["region"] == WEST
    assert result("region", "remove", WEST) == {"region": WEST, "failed_replications": 0, "read_only_replicas": 0}
    node.run("secret", "put", "edited", text="value")
    assert result("secret", "edit", "edited", EDITOR="true", VISUAL="true")["Unchanged"] is True


def test_rollback(node):
    versions = [json.loads(node.run("secret", "put", "back", "--json", text="one").stdout)["VersionId"]]
    assert "no version has the label AWSPREVIOUS" in node.run("secret", "rollback", "back", status=1).stderr
    versions += [json.loads(node.run("secret", "put", "back", "--json", text=text).stdout)["VersionId"] for text in ("two", "three")]
    moved = json.loads(node.run("secret", "rollback", "back", "--json").stdout)
    assert (moved["VersionId"], moved["FormerVersionId"], node.run("secret", "get", "back").stdout) == (versions[1], versions[2], "two")
    assert versions[0] in node.run("secret", "rollback", "back", "--version", versions[0]).stdout
    assert "current already" in node.run("secret", "rollback", "back", "--version", versions[0], status=1).stderr
    assert "cannot roll back" in node.run("secret", "rollback", "back", "--version", "0" * 32, status=1).stderr
    assert node.run("secret", "get", "back").stdout == "one"


def test_a_rotation_is_turned_on_retried_and_turned_off():
    with Functions() as functions, Cluster([EAST]) as cluster:
        with open(cluster.config(EAST), "a", encoding="ascii") as config:
            config.write(f"\n[rotation]\nlambda_endpoint = {functions.url}\nretry = 3600\n")
        api = cluster.start().client(EAST)
        functions["rotate"], functions.trouble = Template(api), lambda *_: ValueError("the database is down")

        def run(*words, **more):
            return redoubt(*words, "--config", cluster.config(EAST), **more)
        api.create_secret(Name="db", SecretString="first")
        assert "no failing rotation" in run("rotation", "run", "db", "--retry", status=1).stderr
        run("rotation", "enable", "db", "--function", functions.arn("rotate"), "--days", "30")
        eventually(lambda: "failed 1 time" in run("rotation", "status", "db").stdout, every=0.1)
        functions.trouble = None
        assert "succeeded" in run("rotation", "run", "db", "--retry", "--wait").stdout
        assert api.get_secret_value(SecretId="db")["SecretString"] != "first"
        assert "again with --yes" in run("secret", "rollback", "db", status=1).stderr
        assert api.get_secret_value(SecretId="db")["SecretString"] != "first"
        assert "check that the database" in run("secret", "rollback", "db", "--yes").stderr
        for options, typed, status, is_first in (([], b"\n", 1, True), ([], b"y\n", 0, False), (["--yes"], b"", 0, True)):
            code, shown = on_terminal(cluster.environment(), "secret", "rollback", "db", *options, prompt=b"[y/N]", typed=typed)
            assert (code, api.get_secret_value(SecretId="db")["SecretString"] == "first") == (status, is_first), shown
            assert (b"[y/N]" in shown) == (not options) and shown.startswith(b"redoubt: db rotates")
        run("rotation", "enable", "db", "--schedule", "rate(4 hours)", "--now", "no")
        assert api.describe_secret(SecretId="db")["RotationRules"]["ScheduleExpression"] == "rate(4 hours)"
        assert json.loads(run("rotation", "disable", "db", "--json").stdout)["Name"] == "db"
        assert not api.describe_secret(SecretId="db")["RotationEnabled"]
        assert on_terminal(cluster.environment(), "secret", "rollback", "db")[1].startswith(b"The version")


@pytest.mark.parametrize("typed, meant", [("rotate app/db", "rotation run"), ("get app/db", "secret get"), ("secret rotate app/db", "rotation run"),
                                          ("rollback app/db", "secret rollback"), ("drill", "failover-group test"),
                                          ("secrets list", "secret list"), ("secrets get app/db", "secret get"), ("secrets", "secret")])
def test_a_suggestion_names_the_command_that_was_meant(typed, meant):
    assert f"Did you mean `redoubt {meant}`?" in redoubt(*shlex.split(typed), status=2).stderr
    redoubt(*meant.split(), "--help")
