"""The Python package in python/: its clients, the redirection of boto3, the life of the process, and the plugin's settings."""
import contextlib
import datetime
import json
import os
import pathlib
import re
import signal
import subprocess
import sys
import textwrap
import threading

import boto3
import botocore.exceptions
import pytest

from cluster import BINARY, eventually
from dev import state_of
from pytest_redoubt import Advance, ControlError, Redoubt, RedoubtError, Request, StartError, aws, plugin
from pytest_redoubt.control import duration_text

ROOT = pathlib.Path(__file__).resolve().parents[2]
US, EU = "us-east-1", "eu-west-1"
pytestmark = pytest.mark.usefixtures("nowhere")


def run_pytest(folder, files, *arguments):
    """Runs the plugin in a project of its own. Returns the exit status and the output."""
    for name, text in files.items():
        (folder / name).parent.mkdir(exist_ok=True)
        (folder / name).write_text(textwrap.dedent(text))
    done = subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", "pytest_redoubt.plugin", *arguments], cwd=folder, text=True, timeout=300,
                          env={**os.environ, "PYTHONPATH": str(ROOT / "python")}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return done.returncode, done.stdout


def script(folder, text):
    path = folder / "program"
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o755)
    return path


@pytest.fixture
def users_settings(monkeypatch, tmp_path, nowhere):
    """Sets up a shell in which every setting points away from the instance."""
    (tmp_path / "config").write_text(f"[profile work]\nregion = ap-south-1\nendpoint_url = {nowhere}\nuse_fips_endpoint = true\n")
    variables = {"AWS_CONFIG_FILE": str(tmp_path / "config"), "AWS_PROFILE": "work", "AWS_ACCESS_KEY_ID": "mine", "AWS_SECRET_ACCESS_KEY": "mine",
                 "AWS_SESSION_TOKEN": "mine", "AWS_USE_DUALSTACK_ENDPOINT": "true", "AWS_ENDPOINT_URL_SECRETS_MANAGER": nowhere,
                 "AWS_EC2_METADATA_DISABLED": "true", "http_proxy": nowhere, "no_proxy": "example.org"}
    for name, value in variables.items():
        monkeypatch.setenv(name, value)


# Clients

def test_the_users_settings_have_no_influence(redoubt, users_settings):
    aws.isolated_session.cache_clear()
    redoubt.client(EU).create_secret(Name="a", SecretString="1")
    before = dict(os.environ)
    with redoubt.redirect(EU):
        assert boto3.client("secretsmanager").get_secret_value(SecretId="a")["SecretString"] == "1"
        assert boto3.Session().client("sts").get_caller_identity()["Arn"].endswith(":root")
        assert os.environ["no_proxy"] == "example.org,127.0.0.1" and os.environ["AWS_ENDPOINT_URL"] == redoubt.endpoint
    assert dict(os.environ) == before


def test_a_client_from_before_the_test_is_redirected(redoubt, nowhere, monkeypatch):
    """The client has its endpoint and other keys already, as after an import. The host localhost stands for AWS."""
    monkeypatch.setattr(aws, "AWS_HOST", re.compile("localhost"))
    url = nowhere.replace("127.0.0.1", "localhost")
    assert boto3.client("kms", endpoint_url=url).meta.endpoint_url == redoubt.endpoint
    early = aws._create_client(boto3.Session()._session, "secretsmanager", EU, endpoint_url=url,
                               aws_access_key_id="mine", aws_secret_access_key="mine")
    early.create_secret(Name="a", SecretString="1")
    assert [secret["Name"] for page in early.get_paginator("list_secrets").paginate() for secret in page["SecretList"]] == ["a"]
    with pytest.raises(early.exceptions.ResourceNotFoundException):
        early.get_secret_value(SecretId="b")
    assert redoubt.client(EU).get_secret_value(SecretId="a")["SecretString"] == "1"


@pytest.mark.parametrize("setting", ["AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_SECRETS_MANAGER", "AWS_CONFIG_FILE"])
def test_no_call_of_a_test_reaches_the_developers_server(redoubt, tmp_path, monkeypatch, setting):
    """This test's own instance stands for the developer's server. Only the call that names it may arrive."""
    (tmp_path / "config").write_text(f"[default]\nendpoint_url = {redoubt.endpoint}\n")
    for name in [name for name in os.environ if name.startswith("AWS_ENDPOINT_URL")]:
        monkeypatch.delenv(name)
    monkeypatch.setenv(setting, str(tmp_path / "config") if setting == "AWS_CONFIG_FILE" else redoubt.endpoint)
    status, output = run_pytest(tmp_path, {"conftest.py": """
        import boto3, pytest

        @pytest.fixture(autouse=True)
        def stocked(monkeypatch):
            client = boto3.client("secretsmanager")
            client.create_secret(Name="autouse", SecretString="1")
            monkeypatch.setenv("AWS_ACCESS_KEY_ID", "testing")
            yield
            client.delete_secret(SecretId="autouse")
        """, "test_store.py": f"""
        import boto3, pytest

        # A current boto3 takes this endpoint from the setting.
        early = boto3.client("secretsmanager", endpoint_url="{redoubt.endpoint}")

        @pytest.fixture
        def redoubt(redoubt):
            return redoubt

        class TestStore:
            def setup_method(self):
                early.create_secret(Name="setup", SecretString="1")

            def teardown_method(self):
                boto3.client("secretsmanager").delete_secret(SecretId="setup")

            def test_store(self, redoubt):
                early.create_secret(Name="early", SecretString="1")
                assert {{secret["Name"] for secret in boto3.client("secretsmanager").list_secrets()["SecretList"]}} == {{"autouse", "setup", "early"}}
                boto3.client("secretsmanager", endpoint_url="{redoubt.endpoint}").get_random_password()
        """}, f"--redoubt-program={BINARY}", f"--redoubt-regions={US}")
    assert status == 0, output
    assert [request["operation"] for request in redoubt.requests()] == ["GetRandomPassword"]


def test_a_kept_client_follows_to_the_next_instance(redoubt, nowhere):
    with Redoubt(nowhere, [US]).redirect():
        kept = boto3.client("secretsmanager")
    kept.create_secret(Name="a", SecretString="1")
    assert len(redoubt.requests("CreateSecret")) == 1


def test_other_endpoints_stay(redoubt, nowhere, monkeypatch):
    monkeypatch.setenv("AWS_ENDPOINT_URL_SQS", nowhere)
    assert boto3.client("sqs").meta.endpoint_url == boto3.client("kms", endpoint_url=nowhere).meta.endpoint_url == nowhere
    assert boto3.client("sns").meta.endpoint_url == redoubt.endpoint


def test_which_hosts_belong_to_aws():
    hosts = ["sts.amazonaws.com", "vpce-1.kms.us-east-1.vpce.amazonaws.com:443", "kms.cn-north-1.amazonaws.com.cn", "kms.us-east-1.api.aws"]
    assert all(aws.is_aws(f"https://{host}/") for host in hosts)
    assert not any(aws.is_aws(f"https://{host}/") for host in ["localhost", "sts.amazonaws.com.example.org", "example.org/a.amazonaws.com"])


def test_other_credentials_are_kept(redoubt):
    iam = redoubt.client(service="iam")
    iam.create_user(UserName="ann")
    key = iam.create_access_key(UserName="ann")["AccessKey"]
    plain = boto3.client("secretsmanager", aws_access_key_id=key["AccessKeyId"], aws_secret_access_key=key["SecretAccessKey"])
    for client in redoubt.client(credentials=key), plain:
        with pytest.raises(botocore.exceptions.ClientError, match="user/ann is not authorized"):
            client.list_secrets()


# Verbs

@pytest.mark.parametrize("duration, text", [("8d", "8d"), (0.2, "200ms"), (90, "90s"), (datetime.timedelta(days=400), "34560000s"), (None, None)])
def test_durations(duration, text):
    assert duration_text(duration) == text


def test_faults_of_nodes_and_links(redoubt):
    def state(answer):
        return next(node["state"] for node in answer["nodes"] if node["region"] == EU)
    assert [state(verb(EU)) for verb in (redoubt.pause, redoubt.resume, redoubt.kill, redoubt.start)] == ["paused", "running", "killed", "running"]
    [link] = redoubt.partition(US, EU, one_way=True)["links"]
    assert (link["from"], link["to"], link["cut"], link["one_way"]) == (US, EU, True, True)
    assert redoubt.heal(US, EU)["links"] == []
    redoubt.delay(US, EU, 0.05)
    [link] = redoubt.drop(US, EU, 5)["links"]
    assert (link["delay_ms"], link["drop_percent"]) == (50, 5)
    assert redoubt.heal()["links"] == []
    assert redoubt.play(f"+0s partition {US} {EU}\n+50ms heal\n", wait=True)["links"] == []
    assert redoubt.play("+1000s heal\n")["timetable"]["playing"] and redoubt.stop_playing()["changed"]
    assert Redoubt.attach(redoubt.endpoint + "/").regions == redoubt.regions


def test_replication(redoubt):
    us, eu = redoubt.client(US), redoubt.client(EU)
    us.create_secret(Name="a", SecretString="1", AddReplicaRegions=[{"Region": EU}])
    assert redoubt.wait(secret="a")["exists"]
    assert len(redoubt.hold("a", to=EU)["holds"]) == 1
    us.put_secret_value(SecretId="a", SecretString="2")
    with pytest.raises(ControlError) as raised:
        redoubt.wait(timeout=0.05)
    assert raised.value.status == 504
    redoubt.step("a", to=EU)
    assert eu.get_secret_value(SecretId="a")["SecretString"] == "2"
    assert redoubt.release("a", to=EU)["holds"] == []
    redoubt.fail(US, EU, "out of luck")
    us.put_secret_value(SecretId="a", SecretString="3")
    eventually(lambda: "out of luck" in us.describe_secret(SecretId="a")["ReplicationStatus"][0].get("StatusMessage", ""), what="the failure")


def test_errors_and_the_journal(redoubt):
    rule = redoubt.inject("ThrottlingException", operation="ListSecrets", message="slow down")
    redoubt.inject(drop="response", operation="CreateSecret", count=1)
    with pytest.raises(botocore.exceptions.ClientError, match="slow down"):
        redoubt.client().list_secrets()
    with pytest.raises(botocore.exceptions.HTTPClientError):
        redoubt.client().create_secret(Name="a", SecretString="1")
    assert rule in [listed["id"] for listed in redoubt.errors()]
    redoubt.clear_errors(rule)
    assert len(redoubt.client().list_secrets()["SecretList"]) == 1
    first, second = redoubt.requests("ListSecrets")
    assert (first["error"], second["error"], second["status"]) == ("ThrottlingException", None, 200)
    assert first.keys() == Request.__annotations__.keys() - {"secrets", "truncated"}
    assert redoubt.requests("ListSecrets", after=first["id"]) == [second]
    redoubt.clear_requests()
    assert redoubt.requests() == []


def test_a_long_journal_is_read_in_pages(redoubt, monkeypatch):
    """The instance's pages are made short, and it claims to have dropped requests."""
    control = redoubt.control
    client = redoubt.client()
    for _ in range(5):
        client.list_secrets()
    monkeypatch.setattr(redoubt, "control", lambda verb, **body: {**control(verb, limit=2, **body), "dropped": 7})
    with pytest.warns(UserWarning, match="dropped its oldest 7 requests"):
        assert len({request["id"] for request in redoubt.requests()}) == 5


def test_the_primary_of_a_group(tmp_path):
    (tmp_path / "seed.yaml").write_text(f"failover_groups: {{apps: {{prefix: app/, regions: [{EU}, {US}]}}}}")
    with Redoubt.launch(regions=[US, EU], seed=tmp_path / "seed.yaml") as redoubt:
        assert redoubt.wait_for_primary() == EU
        with pytest.raises(ControlError, match="status 504"):
            redoubt.wait_for_primary("apps", region=US, timeout=0.05)


def test_the_clock(redoubt):
    before = redoubt.now()
    moved = redoubt.advance(datetime.timedelta(days=400))
    assert (moved["now"] - before).days == 400 and moved.keys() == Advance.__annotations__.keys()
    assert (redoubt.advance_to(before + datetime.timedelta(days=500, hours=1))["now"] - before).days == 500


def test_a_rotation_function_that_fails_shows_why(redoubt, capsys):
    def handler(event, context):
        raise ValueError(f"no luck in {event['Step']}")
    client = redoubt.client()
    client.create_secret(Name="a", SecretString="1")
    client.rotate_secret(SecretId="a", RotationLambdaARN=redoubt.rotation_function(handler), RotationRules={"AutomaticallyAfterDays": 7})
    printed = []
    eventually(lambda: printed.append(capsys.readouterr().err) or "ValueError: no luck in createSecret" in "".join(printed), what="the traceback")
    with pytest.raises(RedoubtError, match="needs an instance that this package has started"):
        Redoubt.attach(redoubt.endpoint).rotation_function(handler)


def test_rotation_functions_create_clients_as_in_lambda(redoubt):
    """The first clients of boto3's default session are created by several threads at once."""
    together, seen = threading.Barrier(4), []

    def handler(event, context):
        together.wait(60)
        regions = [client.meta.region_name for client in (boto3.client("secretsmanager"), boto3.client("secretsmanager", US))]
        seen.append([event["SecretId"].split(":")[3], *regions])
    for name, region in zip("abcd", [US, US, EU, EU]):
        client = redoubt.client(region)
        client.create_secret(Name=name, SecretString="1")
        client.rotate_secret(SecretId=name, RotationLambdaARN=redoubt.rotation_function(handler, region=region),
                             RotationRules={"AutomaticallyAfterDays": 7}, RotateImmediately=False)
    redoubt.advance("0s")
    assert sorted(seen) == [[EU, EU, US]] * 2 + [[US, US, US]] * 2
    assert boto3.client("secretsmanager").meta.region_name == US


def test_a_rotation_function_ends_with_its_test(tmp_path):
    """The test does not wait for the rotation. Afterwards, the function's next client would call AWS or disturb the next test."""
    status, output = run_pytest(tmp_path, {"test_it.py": """
        import os, threading, pytest
        from botocore.exceptions import BotoCoreError
        seen = []

        def test_leaves_a_function_running(redoubt):
            def handler(event, context):
                answered.wait(60)
                redoubt.pause("us-east-1")
                called.set()
                with pytest.raises(BotoCoreError):
                    client.list_secrets()
                client.create_secret(Name="late", SecretString="1")
                seen.append(os.environ.get("AWS_ENDPOINT_URL") == redoubt.endpoint)
            client, answered, called = redoubt.client(), threading.Event(), threading.Event()
            client.create_secret(Name="a", SecretString="1")
            client.rotate_secret(SecretId="a", RotationLambdaARN=redoubt.rotation_function(handler), RotationRules={"AutomaticallyAfterDays": 7})
            answered.set()
            assert called.wait(60)

        def test_the_function_has_ended_while_boto3_was_redirected():
            assert seen == [True]

        def test_nothing_is_left(redoubt):
            assert redoubt.requests() == [] and redoubt.client().list_secrets()["SecretList"] == []
        """}, "-s", "--redoubt-regions=us-east-1")
    assert status == 0 and "3 passed" in output and "Traceback" not in output, output


def test_a_rotation_function_that_hangs_delays_only_one_reset(redoubt, monkeypatch):
    called, go_on = threading.Event(), threading.Event()
    monkeypatch.setattr("pytest_redoubt.instance.FUNCTION_SECONDS", 0.05)
    arn = redoubt.rotation_function(lambda event, context: (called.set(), go_on.wait(60)))
    redoubt.client().create_secret(Name="a", SecretString="1")
    redoubt.client().rotate_secret(SecretId="a", RotationLambdaARN=arn, RotationRules={"AutomaticallyAfterDays": 7})
    assert called.wait(60)
    with pytest.warns(UserWarning, match="A rotation function is still running"):
        redoubt.reset()
    assert redoubt.remove_rotation_functions(timeout=0)
    go_on.set()


def test_a_refusal_has_the_instances_sentence(redoubt):
    with pytest.raises(ControlError, match="faults failed with status 400: .*mars-1.*the regions are us-east-1,"):
        redoubt.kill("mars-1")


# The process

@pytest.mark.parametrize("text, message", [
    ('[ "$2" = --help ] && echo "  --regions NAMES" || exit 2', "is too old"),
    ("echo the disk is full >&2; exit 3", "exited with status 3. Its output was:\nthe disk is full"),
    ("kill -9 $$", "was ended by signal 9. It printed no error."),
    ("echo hello", "printed b'hello"),
])
def test_a_program_that_does_not_start(tmp_path, text, message):
    with pytest.raises(StartError, match=message):
        Redoubt.launch(program=script(tmp_path, text))


def test_other_failures_to_start(tmp_path, nowhere):
    with pytest.raises(StartError, match="is not an executable file.*--redoubt-program"):
        Redoubt.launch(program=tmp_path / "missing")
    with pytest.raises(StartError, match="was not ready after 0.1 s"):
        Redoubt.launch(program=script(tmp_path, "exec cat"), timeout=0.1)
    with pytest.raises(StartError, match="(?s)exited with status .*Its output was:.*--nonsense"):
        Redoubt.launch(options=["--nonsense"])
    with pytest.raises(StartError, match=f"not ready after 0 s: health got no answer from {nowhere}"):
        Redoubt.attach(nowhere, timeout=0)
    with pytest.raises(RedoubtError, match="is not a URL"):
        Redoubt.attach("localhost:7401")


def test_attaching_to_a_server_without_test_mode(redoubt):
    with pytest.raises(StartError, match="has no control API"):
        Redoubt.attach(redoubt.faults()["nodes"][0]["url"])


def test_tls(tmp_path):
    with Redoubt.launch(regions=[EU], options=["--tls", "--env-file", tmp_path / "env"]) as redoubt, redoubt.redirect():
        boto3.client("secretsmanager").create_secret(Name="a", SecretString="1")
        assert redoubt.endpoint.startswith("https://") and len(redoubt.client().list_secrets()["SecretList"]) == 1
        assert len(redoubt.requests()) == 2
    assert not redoubt.process.is_running() and not pathlib.Path(redoubt.process.announcement["data"]).exists()


def test_nothing_is_left_when_pytest_is_killed(tmp_path):
    status, output = run_pytest(tmp_path, {"test_it.py": """
        import json, os, pathlib, signal
        def test_it(redoubt):
            pids = [redoubt.process.pid, *(node["pid"] for node in redoubt.pause("eu-west-1")["nodes"])]
            pathlib.Path("left").write_text(json.dumps([redoubt.process.announcement["data"], pids]))
            os.kill(os.getpid(), signal.SIGKILL)
        """}, "--redoubt-regions", "us-east-1,eu-west-1")
    assert status == -signal.SIGKILL, output
    data, pids = json.loads((tmp_path / "left").read_text())
    assert len(pids) == 3
    eventually(lambda: all(state_of(pid) in (None, "Z") for pid in pids) and not os.path.exists(data), what="the end of the instance")


# The plugin

def test_the_least_recently_used_instance_is_stopped(monkeypatch):
    monkeypatch.setattr(plugin, "INSTANCES_MAX", 2)
    with contextlib.closing(plugin.Instances()) as instances:
        used = [instances.clean_instance(plugin.Settings(None, (region,), None, None, (), None)) for region in (US, EU, US, "us-west-2")]
        assert used[0] is used[2] and [instance.process.is_running() for instance in used] == [True, False, True, True]
    assert not any(instance.process.is_running() for instance in used)


def test_settings_and_sharing(tmp_path):
    status, output = run_pytest(tmp_path, {
        "project/pytest.ini": "[pytest]\nredoubt_regions = us-west-2\nredoubt_seed = seed.json\nredoubt_options = --account 210987654321\n",
        "project/seed.json": json.dumps({"secrets": {"seeded": "1"}}),
        "project/test_it.py": """
            import os, pytest
            pids = []

            @pytest.mark.parametrize("turn", range(3))
            def test_each_test_begins_with_the_seed(monkeypatch, redoubt, turn):
                monkeypatch.delenv("REDOUBT_TEST_ENDPOINT")
                [secret] = redoubt.client().list_secrets()["SecretList"]
                assert ":eu-west-1:210987654321:secret:seeded-" in secret["ARN"]
                redoubt.client().create_secret(Name="more", SecretString="2")
                pids.append(redoubt.process.pid)
                if turn == 1:
                    redoubt.close()

            def test_an_instance_is_shared_until_it_ends():
                assert pids[0] == pids[1] != pids[2] and "REDOUBT_TEST_ENDPOINT" not in os.environ

            @pytest.mark.redoubt(regions=["sa-east-1"])
            class TestMarkers:
                @pytest.mark.redoubt(seed=None)
                def test_they_add_up(self, redoubt):
                    assert redoubt.regions == ["sa-east-1"] and redoubt.client().list_secrets()["SecretList"] == []

            @pytest.mark.redoubt(region="sa-east-1")
            def test_a_misspelt_marker(redoubt):
                pass

            @pytest.mark.redoubt(program="missing")
            def test_a_missing_program(redoubt):
                pass
            """}, "project", "--redoubt-regions", EU, "--redoubt-program", os.path.relpath(BINARY, tmp_path))
    assert status == 1 and "5 passed, 2 errors" in output, output
    assert "but got ['region']" in output and f"The program {tmp_path}/project/missing is not an executable file" in output
