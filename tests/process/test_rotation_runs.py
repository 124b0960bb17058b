"""Rotations as they happen: RotateSecret, and the service calls the function's steps, by whichever node leads; and a webhook hears of it."""
import time

import pytest

from cluster import eventually
from rotations import EAST, STEPS, Region
from timing import assert_duration, within


@pytest.fixture(scope="module")
def region():
    with Region(nodes=1) as one:
        yield one


def test_tokens_of_any_characters(region):
    """They choose neither the secret that a function is told of, nor what the audit trail says, and end no server."""
    for i, token in enumerate(['x","SecretId":"other","ClientRequestToken":"aaaa', 'a"}\n{"eventName":"RotationSucceeded"}\n{"x":"', "a\\\t/../b?x=1&y%00" + "é" * 16]):
        arn, begun = region.begin(f"tokens/{i}", ClientRequestToken=token)
        assert begun == token
        region.wait_rotated(arn, token)
        eventually(lambda token=token: region.functions.steps(token) == STEPS, what="all steps")
        assert {event["SecretId"] for _, event in region.functions.calls if event["ClientRequestToken"] == token} == {arn}
        eventually(lambda arn=arn: region.told(arn) == ["RotationStarted", "RotationSucceeded"], what="the webhook's events")
        assert {event["requestID"] for event in region.recorded(arn)} == {f"Rotation-{arn}-{token}"}


def test_a_rotation(region):
    """Begun by the call, not by the next look, which comes every second."""
    waited = 0
    for i in range(5):
        arn, token = region.begin(f"quick/{i}")
        began = time.monotonic()
        eventually(lambda token=token: region.functions.steps(token), every=0.001, what="the first step")
        waited += time.monotonic() - began
        region.wait_rotated(arn, token)
        eventually(lambda token=token: region.functions.steps(token) == STEPS, what="all steps")
    assert_duration(waited, 2, "the start of five rotations")
    eventually(lambda: region.told(arn) == ["RotationStarted", "RotationSucceeded"], what="the webhook's events")
    eventually(lambda: len(region.recorded(arn)) == 2, what="the trail's events")
    assert {event["requestID"] for event in region.recorded(arn)} == {f"Rotation-{arn}-{token}"}
    assert region.cluster.metric(EAST, 'redoubt_rotation_events_total{event="RotationSucceeded"}') >= 5


def test_a_failure_is_tried_again(region):
    failures = ["setSecret", "testSecret"]

    def trouble(_, event):
        return KeyError(failures.pop(0)) if failures and event["Step"] == failures[0] else None

    region.functions.trouble = trouble
    arn, token = region.begin("fails")
    region.wait_rotated(arn, token)
    region.functions.trouble = None
    eventually(lambda: region.told(arn) == ["RotationStarted", "RotationFailed", "RotationFailed", "RotationSucceeded"], what="the events")
    assert region.functions.steps(token) == STEPS[:2] + STEPS[:3] + STEPS
    failed = [event for event in region.recorded(arn) if event["eventName"] == "RotationFailed"]
    assert [event["errorMessage"] for event in failed] == [
        f"Error when executing lambda {region.functions.arn('rotate')} during {step} step" for step in ("setSecret", "testSecret")]
    assert "KeyError" in failed[0]["additionalEventData"]["Reason"]


def test_it_stops_while_a_function_hangs(region):
    """And goes on after the start, with the same token."""
    region.functions.trouble = lambda name, event: 20
    arn, token = region.begin("hangs")
    assert region.client.rotate_secret(SecretId=arn, ClientRequestToken=token)["VersionId"] == token
    eventually(lambda: region.functions.steps(token), what="the first step")
    with within(10, "the stop"):
        region.cluster.stop(EAST)
    region.functions.trouble = None
    region.cluster.start()
    region.wait_rotated(arn, token)
    eventually(lambda: region.functions.steps(token) == STEPS[:1] + STEPS, what="all steps, again")
    eventually(lambda: region.told(arn) == ["RotationStarted", "RotationSucceeded"], what="that it is told once what began")


def test_another_leader_goes_on():
    """The leader is killed in each step; there is never a second current version, and every rotation ends."""
    with Region(nodes=3) as region:
        for step in STEPS:
            killed = []

            def kill(_, event, step=step, killed=killed):
                if event["Step"] == step and not killed:
                    killed.append(region.cluster.wait_leader(EAST))
                    region.cluster.kill(killed[0])

            region.functions.trouble = kill
            arn, token = region.begin(f"killed/{step}")
            region.wait_rotated(arn, token)
            eventually(lambda arn=arn: "RotationSucceeded" in region.told(arn), what="its end")
            assert sum("AWSCURRENT" in labels for labels in region.labels(arn).values()) == 1
            region.cluster.start(killed[0])
