"""The verb `faults` of `redoubt dev --test`, and its timetables."""
import concurrent.futures
import os
import signal
import socket

import botocore.exceptions
import pytest

from cluster import eventually, threads_are_stopped
from dev import state_of
from pytest_redoubt import ControlError
from timing import within

EAST, WEST = "us-east-1", "eu-west-1"

pytestmark = pytest.mark.redoubt(regions=[EAST, WEST])


def nodes(answer):
    return {node["node"]: node for node in answer["nodes"]}


def states(redoubt):
    return [node["state"] for node in redoubt.faults()["nodes"]]


def refusal(redoubt, **body):
    with pytest.raises(ControlError) as caught:
        redoubt.control("faults", **body)
    return caught.value.status, caught.value.message


def outcome(answer):
    return answer["changed"], answer["message"]


def test_a_call_returns_when_its_effect_is_in_force_and_can_be_repeated(redoubt):
    client = redoubt.client(EAST)
    client.create_secret(Name="db", SecretString="1")
    pid = nodes(redoubt.faults())[EAST]["pid"]

    assert outcome(redoubt.pause(EAST)) == (True, f"{EAST} paused") and threads_are_stopped(pid)
    assert outcome(redoubt.pause(EAST)) == (False, f"{EAST} is paused already")
    assert refusal(redoubt, start=EAST) == (409, f"{EAST} is paused: resume it")
    assert outcome(redoubt.resume(EAST)) == (True, f"{EAST} resumed")
    assert outcome(redoubt.resume(EAST)) == (False, f"{EAST} is not paused")

    answer = redoubt.kill(EAST)
    assert outcome(answer) == (True, f"{EAST} killed") and state_of(pid) is None
    assert nodes(answer)[EAST]["state"] == "killed" and "pid" not in nodes(answer)[EAST]
    with pytest.raises(botocore.exceptions.BotoCoreError):
        client.get_secret_value(SecretId="db")
    assert outcome(redoubt.kill(f"{EAST}/0")) == (False, f"{EAST} is killed already")
    assert refusal(redoubt, pause=EAST) == (409, f"{EAST} is killed: start it first")
    assert refusal(redoubt, resume=EAST) == (409, f"{EAST} is killed, not paused: start it")

    assert outcome(redoubt.start(EAST)) == (True, f"{EAST} started")
    assert nodes(redoubt.faults())[EAST]["role"] == "leader"
    assert client.get_secret_value(SecretId="db")["SecretString"] == "1"
    assert outcome(redoubt.start(EAST)) == (False, f"{EAST} runs already")


def test_links_and_holds_are_listed_and_healed(redoubt):
    east, west = redoubt.client(EAST), redoubt.client(WEST)
    assert outcome(redoubt.partition(EAST, WEST, one_way=True)) == (True, f"{EAST} -> {WEST}: cut")
    assert not redoubt.partition(EAST, WEST, one_way=True)["changed"]
    east.create_secret(Name="db", SecretString="1", AddReplicaRegions=[{"Region": WEST}])
    redoubt.delay(EAST, WEST, "0.02s")
    redoubt.drop(WEST, EAST, 0.5, one_way=True)
    assert outcome(redoubt.fail(WEST, EAST, "No\nkey")) == (True, f"{WEST} -> {EAST}: failed")
    assert not redoubt.fail(WEST, EAST, "No\nkey")["changed"]
    assert outcome(redoubt.hold("other", to=WEST)) == (True, f"other -> {WEST}: held")
    assert not redoubt.hold("other", to=WEST)["changed"]

    answer = redoubt.faults()
    assert [[link.get(name) for name in ("from", "to", "cut", "delay_ms", "drop_percent", "message")] for link in answer["links"]] == \
        [[EAST, WEST, True, 20, 0, None], [WEST, EAST, False, 20, 0.5, None], [WEST, EAST, False, 0, 0, "No\nkey"]]
    assert answer["holds"] == [{"secret": "other", "to": [WEST]}]
    assert west.list_secrets()["SecretList"] == []

    answer = redoubt.heal(WEST, EAST)
    assert outcome(answer) == (True, f"{WEST} <-> {EAST}: healthy") and answer["links"] == [] and len(answer["holds"]) == 1
    answer = redoubt.heal()
    assert answer["changed"] and answer["holds"] == []
    assert not redoubt.heal()["changed"]
    redoubt.wait()
    assert west.get_secret_value(SecretId="db")["SecretString"] == "1"


def test_bad_bodies_and_dry_runs_change_nothing(redoubt):
    link = [EAST, WEST]
    for body, sentence in (
            ({"kil": EAST}, 'The member "kil" is unknown'),
            ({"kill": EAST, "pause": WEST}, '"kill" and "pause" cannot be used together'),
            ({"kill": EAST, "one_way": True}, 'The member "one_way" is unknown'),
            ({"kill": "ap-south-1"}, "there is no region 'ap-south-1'"),
            ({"kill": f"{EAST}/1"}, "there is no node '1'"),
            *(({"kill": target}, '"kill" must name a region or a node') for target in (link, "", f"{EAST} x", f"{EAST}\0", "a" * 300, 1)),
            *(({"partition": ends}, "a list of the link's two ends") for ends in (EAST, [EAST], [*link, EAST], [EAST, f"{WEST} --one-way"])),
            ({"partition": [EAST, EAST]}, "a link is between two regions"),
            ({"partition": link, "one_way": "yes"}, '"one_way" must be true or false'),
            ({"delay": link}, '"delay" needs the member "time"'),
            ({"delay": link, "time": 200}, '"time" must be a duration with a unit'),
            ({"delay": link, "time": "11s"}, '"time" must not be longer than 10'),
            *(({"drop": link, "percent": percent}, "a number from 0 to 100") for percent in (None, "5%", -1, 100.1, 0.55, 1e300)),
            ({"heal": False}, '"heal" must be true, or a list'),
            ({"hold": "db", "to": "ap-south-1"}, "ap-south-1"),
            ({"fail": [EAST, EAST]}, "two different regions"),
            ({"play": True}, '"play" must be the text of a timetable'),
            ({"play": "# nothing"}, "the timetable has no steps")):
        status, message = refusal(redoubt, **body)
        assert status == 400 and sentence in message, (body, message)
    for body in ({"kill": EAST}, {"partition": link}, {"hold": "db"}, {"step": "db"}, {"fail": link}, {"play": f"+0s kill {EAST}"}):
        assert not redoubt.control("faults", **body, dry_run=True)["changed"]
    answer = redoubt.faults()
    assert (states(redoubt), answer["links"], answer["holds"]) == (["running"] * 2, [], []) and "timetable" not in answer


def test_a_timetable_plays_to_its_end(redoubt):
    with within(10, "the timetable", at_least=0.2):
        answer = redoubt.play(f"""
            +0s     errors add --operation GetSecretValue --code ThrottlingException --message "it's  #1"   # a comment
            +0s     hold db --to {WEST}
            +100ms  clock advance 1d
            +100ms  wait in-sync
            +0.2s   drop {EAST} {WEST} 1.5% --one-way
            """, wait=True)
    assert answer["timetable"] == {"playing": False, "steps": 5, "done": 5, "failures": []}
    assert [link["fault"] for link in answer["links"]] == ["drop 1.5%"] and answer["holds"] == [{"secret": "db", "to": [WEST]}]
    assert [rule["message"] for rule in redoubt.errors()] == ["it's  #1"]
    assert redoubt.control("clock")["offset_ms"] == 86400 * 1000

    assert redoubt.play(f"+0s delay {EAST} {WEST} 1.5s")["links"][0]["delay_ms"] == 1500

    status, message = refusal(redoubt, play="+0s heal\n+1ms step db\n+2ms errors clear", wait=True)
    assert status == 409 and "line 2: db is not held" in message and redoubt.errors() == []


def test_a_timetable_is_checked_before_it_begins(redoubt):
    for line, sentence in (("kill ap-south-1", "there is no region 'ap-south-1'"),
                           (f"delay {EAST} {WEST} long", "'long' is not a delay"),
                           (f"partition --one-way yes {EAST} {WEST}", "the options must follow"),
                           (f"kill {EAST} --data other", "a step cannot have --data"),
                           ("errors add --code ThrottlingException --region ap-south-1", "ap-south-1"),
                           ("clock advance soon", "'soon' is not a duration"),
                           ("clock advance 99999d", '"advance" must not be longer'),
                           ("wait --region ap-south-1", 'There is no region "ap-south-1"'),
                           ("wait ready --secret db", '"secret" is unknown'),
                           ("wait for-godot", "'for-godot' is not one of"),
                           ("reset", "'reset' cannot be a step"),
                           ("hold 'db", "a quote is not closed")):
        status, message = refusal(redoubt, play=f"+0s kill {EAST}\n+1s {line}\n")
        assert status == 400 and message.startswith("line 2: ") and sentence in message, message
    assert states(redoubt) == ["running"] * 2


def test_a_timetable_blocks_no_call_and_ends_with_a_reset(redoubt):
    text = f"+0s partition {EAST} {WEST}\n+1h heal"
    answer = redoubt.play(text)
    assert answer["timetable"] == {"playing": True, "steps": 2, "done": 1, "failures": []} and len(answer["links"]) == 1
    assert refusal(redoubt, play=text)[0] == 409
    assert redoubt.stop_playing()["changed"] and not redoubt.stop_playing()["changed"]
    assert len(redoubt.faults()["links"]) == 1

    with concurrent.futures.ThreadPoolExecutor() as pool:
        waiting = pool.submit(refusal, redoubt, play=text, wait=True)
        eventually(lambda: redoubt.faults()["timetable"]["playing"], what="the second timetable")
        redoubt.reset()
        assert waiting.result(timeout=60)[0] == 409
    answer = redoubt.faults()
    assert answer["links"] == [] and "timetable" not in answer


def test_silent_clients_and_a_hanging_node_stall_nothing(redoubt):
    folder = redoubt.process.announcement["data"]
    pid = nodes(redoubt.faults())[WEST]["pid"]
    with socket.socket(socket.AF_UNIX) as silent, socket.socket(socket.AF_UNIX) as waiting:
        silent.connect(f"{folder}/dev.sock")
        waiting.connect(f"{folder}/dev.sock")
        os.kill(pid, signal.SIGSTOP)  # The dev process does not know about this stop, and waits for the node.
        try:
            waiting.sendall(f"partition {EAST} {WEST}\n".encode())
            with within(2, "calls beside two clients that each have 3 seconds"):
                for _ in range(5):
                    redoubt.now()
                redoubt.pause(EAST)
        finally:
            os.kill(pid, signal.SIGCONT)
        assert waiting.recv(1000).startswith(f"ok {EAST} <-> {WEST}: cut".encode())


@pytest.mark.slow
@pytest.mark.redoubt(regions=[EAST], nodes=3)
def test_start_waits_for_a_leader_only_if_there_can_be_one(redoubt):
    client = redoubt.client(EAST)
    client.create_secret(Name="db", SecretString="1")
    assert redoubt.kill(EAST)["message"] == f"{EAST}/0, {EAST}/1, {EAST}/2 killed"
    redoubt.start(f"{EAST}/0")
    assert states(redoubt) == ["running", "killed", "killed"]
    assert redoubt.resume(EAST)["message"].startswith(f"{EAST}/0 is not paused; {EAST}/1 is killed")
    assert redoubt.start(EAST)["message"] == f"{EAST}/1, {EAST}/2 started"
    assert sorted(node["role"] for node in redoubt.faults()["nodes"]) == ["follower", "follower", "leader"]
    assert client.get_secret_value(SecretId="db")["SecretString"] == "1"
