"""What goes wrong, or is done by others, in the midst of a rotation, in each of its steps: the state that comes of it (docs/reference/aws.md 3.14), and
the event that says why, in the audit trail and at the webhook. The rotations of the tables run at the same time."""
import json
import threading
import time

import pytest

from cluster import eventually, wait_in_sync
from functions import Template
from rotations import EAST, STEPS, Region
from runbook import region_command

WEST = "us-west-2"
CANARY = "canary-of-the-function"
HOUR = 3600
REPLICAS = {"AddReplicaRegions": [{"Region": WEST}]}
RESTS = 2.5  # seconds: longer than from a failure to the second attempt


class Rotation:
    """Of a secret; when it comes to a step, `act(rotation)` happens once, and says what the function does then (functions.py)."""

    def __init__(self, region, what, step, act, function="rotate", client=None, **replicas):
        self.region, self.client, self.step, self.act = region, client or region.client, step, act
        self.west = region.west
        self.function, self.name = function, f"{what.replace(' ', '-')}/{step}"
        self.steps = []
        self.acted = None  # when
        self.again = None  # the secret as the second attempt finds it
        created = self.client.create_secret(Name=self.name, SecretString="first", **replicas)
        self.arn, self.first = created["ARN"], created["VersionId"]
        self.there = self.arn.replace(EAST, WEST)
        self.token = None
        region.rotations[self.arn] = self

    def begin(self, **more):
        self.client.rotate_secret(SecretId=self.arn, RotationLambdaARN=self.region.functions.arn(self.function),
                                  RotationRules={"AutomaticallyAfterDays": 30}, **more)

    def trouble(self, event):
        if event["Step"] == STEPS[0] and self.steps and self.again is None:
            self.again = self.describe()
        self.steps.append(event["Step"])
        assert self.token in (None, event["ClientRequestToken"])
        self.token = event["ClientRequestToken"]
        if event["Step"] != self.step or self.acted:
            return None
        self.acted = time.monotonic()
        return self.act(self)

    def describe(self, client=None):
        return (client or self.client).describe_secret(SecretId=self.name)

    def labels(self, client=None):
        return {version: set(labels) for version, labels in self.describe(client)["VersionIdsToStages"].items()}

    def value(self, client=None):
        return (client or self.client).get_secret_value(SecretId=self.name)["SecretString"]

    def wait_told(self, *names):
        """These events are in the trail and at the webhook, and no others. Returns those of the trail."""
        eventually(lambda: len(self.region.recorded(self.arn)) >= len(names), what=f"{names} in the trail")
        eventually(lambda: len(self.region.told(self.arn)) >= len(names), what=f"{names} at the webhook")
        # Two threads write them down: of what happens at the same moment, either may come first.
        events = sorted(self.region.recorded(self.arn), key=lambda event: [*names, event["eventName"]].index(event["eventName"]))
        assert [event["eventName"] for event in events] == list(names), [event["additionalEventData"] for event in events]
        assert sorted(self.region.told(self.arn)) == sorted(names)
        assert {event["requestID"] for event in events} == {f"Rotation-{self.arn}-{self.token}"}
        assert CANARY not in json.dumps(events) + json.dumps(self.region.webhook.events)
        return events

    def wait_rotated(self):
        eventually(lambda: self.token, what="the first step")
        self.region.wait_rotated(self.arn, self.token)
        eventually(lambda: "RotationSucceeded" in self.region.told(self.arn), what="its end")
        described = self.describe()
        labels = self.labels()
        assert (labels[self.first], labels[self.token]) == ({"AWSPREVIOUS"}, {"AWSCURRENT", "AWSPENDING"})
        assert described["RotationEnabled"] and described["LastRotatedDate"] and self.region.next_date(self.arn) > time.time()
        assert self.value() != "first"

    def expect_untouched(self, described):
        """Between two attempts: nobody but the function has seen anything of the first."""
        assert described["VersionIdsToStages"] == {self.first: ["AWSCURRENT"], self.token: ["AWSPENDING"]}
        assert described["RotationEnabled"] and "LastRotatedDate" not in described


# ---- What the function does: the event's reason; None: that is no failure ----

def raises(rotation):
    return KeyError(CANARY)


def times_out(rotation):
    time.sleep(3.3)
    return "hang up"


# With "loses its answer" a step has done its work, and is done again.
FAULTS = {
    "raises": (raises, "the function failed with KeyError"),
    "answers garbage": (lambda rotation: "garbage", "the response is not HTTP"),
    "hangs up": (lambda rotation: "hang up", "the server closed the connection without a response"),
    "loses its answer": (lambda rotation: "lose", "the server closed the connection without a response"),
    "refuses": (lambda rotation: "refuse", "HTTP status 503"),
    "times out": (times_out, "no answer in time"),
    "is slow": (lambda rotation: 0.5, None),
}

# ---- What ends the rotation: the event's reason, and the value that is current then ----

ENDS = {
    "PutSecretValue": (lambda r: r.client.put_secret_value(SecretId=r.arn, SecretString="by hand"), "a new version was created", "by hand"),
    "UpdateSecret": (lambda r: r.client.update_secret(SecretId=r.arn, SecretString="by hand"), "a new version was created", "by hand"),
    "UpdateSecretVersionStage": (
        lambda r: r.client.update_secret_version_stage(SecretId=r.arn, VersionStage="AWSPENDING", RemoveFromVersionId=r.token),
        "its version lost AWSPENDING", "first"),
    "CancelRotateSecret": (lambda r: r.client.cancel_rotate_secret(SecretId=r.arn), "rotation was turned off", "first"),
    "DeleteSecret": (lambda r: r.client.delete_secret(SecretId=r.arn, ForceDeleteWithoutRecovery=True), "the secret was deleted", None),
}


# ---- What does not ----

def rotate_again(rotation):
    with pytest.raises(rotation.client.exceptions.InvalidRequestException, match="A previous rotation isn't complete"):
        rotation.client.rotate_secret(SecretId=rotation.arn)


def promote(rotation):
    """When the rotation has been seen there."""
    eventually(lambda: {"AWSPENDING"} in rotation.labels(rotation.west).values(), what="AWSPENDING in the other region")
    rotation.west.stop_replication_to_replica(SecretId=rotation.there)


GOES_ON = {
    "description": lambda r: r.client.update_secret(SecretId=r.arn, Description="new"),
    "own label": lambda r: r.client.put_secret_value(SecretId=r.arn, SecretString="beside it", VersionStages=["MINE"]),
    "RotateSecret": rotate_again,
    "replicate": lambda r: r.client.replicate_secret_to_regions(SecretId=r.arn, **REPLICAS),
    "promote": promote,
    "delete and restore": lambda r: r.client.delete_secret(SecretId=r.arn, RecoveryWindowInDays=7),
}


def quietly(act):
    """The function does its work nevertheless."""
    def run(rotation):
        act(rotation)
    return run


@pytest.fixture(scope="module")
def region():
    with Region(nodes=1, others=(WEST,), settings="parallel = 128\n") as one:
        one.west = one.cluster.client(WEST, retries=5)
        one.functions["west"] = Template(one.west)
        one.rotations = {}  # by ARN; those of the other region are undisturbed
        one.functions.trouble = lambda _, event: event["SecretId"] in one.rotations and one.rotations[event["SecretId"]].trouble(event)
        yield one


@pytest.fixture(scope="module")
def rotations(region):
    """{(what, step): Rotation}, all of them begun."""
    acts = {**{what: act for what, (act, _) in FAULTS.items()}, **{what: quietly(act) for what, (act, _, _) in ENDS.items()},
            **{what: quietly(act) for what, act in GOES_ON.items()}}
    made = {(what, step): Rotation(region, what, step, act, "impatient" if what == "times out" else "rotate",
                                   **REPLICAS if what == "promote" else {}) for what, act in acts.items() for step in STEPS}
    for rotation in made.values():
        rotation.begin()
    for what in (*FAULTS, *ENDS):  # a function is only tested
        made[what, "test"] = Rotation(region, f"test {what}", "testSecret", acts[what], "impatient" if what == "times out" else "rotate")
        made[what, "test"].begin(RotateImmediately=False)
    for what, (act, _, _) in ENDS.items():  # too late: all steps are done
        made[what, "late"] = Rotation(region, f"late {what}", STEPS[-1], lambda rotation, act=act: lambda: act(rotation))
        made[what, "late"].begin()
    return made


@pytest.mark.parametrize("step", STEPS)
@pytest.mark.parametrize("what", FAULTS)
def test_a_function(rotations, what, step):
    rotation, reason = rotations[what, step], FAULTS[what][1]
    rotation.wait_rotated()
    if reason is None or (what, step) == ("loses its answer", STEPS[-1]):
        rotation.wait_told("RotationStarted", "RotationSucceeded")
        assert rotation.steps == STEPS
        return
    failed = rotation.wait_told("RotationStarted", "RotationFailed", "RotationSucceeded")[1]
    assert failed["errorMessage"] == f"Error when executing lambda {rotation.region.functions.arn(rotation.function)} during {step} step"
    assert failed["additionalEventData"]["Reason"] == f"{step}: {reason}"
    assert rotation.steps == STEPS[:STEPS.index(step) + 1] + STEPS
    rotation.expect_untouched(rotation.again)


@pytest.mark.parametrize("step", STEPS)
@pytest.mark.parametrize("what", ENDS)
def test_it_is_ended(rotations, what, step):
    rotation, (_, reason, value) = rotations[what, step], ENDS[what]
    ended = rotation.wait_told("RotationStarted", "RotationAbandoned")[1]
    assert ended["additionalEventData"]["Reason"] == reason
    time.sleep(max(0, rotation.acted + RESTS - time.monotonic()))
    assert rotation.steps == STEPS[:STEPS.index(step) + 1]
    rotation.wait_told("RotationStarted", "RotationAbandoned")
    if value is None:
        with pytest.raises(rotation.client.exceptions.ResourceNotFoundException):
            rotation.describe()
        return
    described = rotation.describe()
    assert rotation.value() == value
    assert described["RotationEnabled"] == (what != "CancelRotateSecret") and "LastRotatedDate" not in described
    assert rotation.labels().get(rotation.token) == ({"AWSPENDING"} if what == "CancelRotateSecret" else None)


@pytest.mark.parametrize("what", [what for what in ENDS if what != "UpdateSecretVersionStage"])
def test_it_cannot_be_ended_any_more(rotations, what):
    """The new version is current already."""
    rotation = rotations[what, "late"]
    rotation.wait_told("RotationStarted", "RotationSucceeded")
    if what != "DeleteSecret":
        assert rotation.labels()[rotation.token] == ({"AWSCURRENT", "AWSPENDING"} if what == "CancelRotateSecret" else {"AWSPREVIOUS"})
        assert rotation.describe()["LastRotatedDate"]


@pytest.mark.parametrize("what", [*FAULTS, *ENDS])
def test_a_test(rotations, what):
    """3.14.4: it is not tried again, and nothing of it stays."""
    rotation = rotations[what, "test"]
    _, reason, value = ENDS[what] if what in ENDS else (*FAULTS[what], "first")
    ended = rotation.wait_told("TestRotationStarted", "TestRotationFailed" if reason else "TestRotationSucceeded")[1]
    assert ended["additionalEventData"].get("Reason") == (f"testSecret: {reason}" if reason and what in FAULTS else reason)
    time.sleep(max(0, rotation.acted + RESTS - time.monotonic()))
    assert rotation.steps == ["testSecret"]
    if value is not None:
        described = rotation.describe()
        assert rotation.value() == value and rotation.token not in described["VersionIdsToStages"]
        assert described["RotationEnabled"] == (what != "CancelRotateSecret") and "LastRotatedDate" not in described


@pytest.mark.parametrize("step", STEPS)
@pytest.mark.parametrize("what", GOES_ON)
def test_it_goes_on(rotations, what, step):
    rotation = rotations[what, step]
    if what == "delete and restore":
        eventually(lambda: rotation.acted, what="the step")
        time.sleep(max(0, rotation.acted + RESTS - time.monotonic()))
        assert rotation.steps == STEPS[:STEPS.index(step) + 1]
        rotation.wait_told("RotationStarted")
        rotation.client.restore_secret(SecretId=rotation.arn)
    if what == "promote":  # which pauses the rotation until somebody decides
        eventually(lambda: rotation.acted and not rotation.describe().get("ReplicationStatus"), what="the primary's learning of it")
        region_command(rotation.region.cluster, EAST, "rejoin", "--keep", rotation.name)
    rotation.wait_rotated()
    if what == "replicate":
        wait_in_sync(rotation.client, rotation.name, [WEST])
        assert rotation.value(rotation.west) == rotation.value() and rotation.labels(rotation.west) == rotation.labels()
    if what == "promote":
        expect_promoted(rotation)
    rotation.wait_told("RotationStarted", "RotationSucceeded")


def expect_promoted(rotation):
    """4.6: of the rotation there is nothing there but the event, and rotation is off."""
    assert rotation.labels(rotation.west) == {rotation.first: {"AWSCURRENT"}} and rotation.value(rotation.west) == "first"
    assert rotation.describe(rotation.west)["RotationEnabled"] is False
    told = rotation.region.recorded(rotation.there)
    assert [(event["eventName"], event["additionalEventData"]["Reason"]) for event in told] == [
        ("RotationAbandoned", "the replica was promoted")]


def test_a_replica_takes_its_place(region):
    """By force, of another region's secret of the same name."""
    def overwrite(rotation):
        region.client.create_secret(Name=rotation.name, SecretString="of the east", ForceOverwriteReplicaSecret=True, **REPLICAS)
        wait_in_sync(region.client, rotation.name, [WEST])

    rotations = [Rotation(region, "overwritten", step, quietly(overwrite), "west", region.west) for step in STEPS]
    for rotation in rotations:
        rotation.begin()
    for rotation in rotations:
        ended = rotation.wait_told("RotationStarted", "RotationAbandoned")[1]
        assert ended["additionalEventData"]["Reason"] == "a replica took the secret's place"
        time.sleep(max(0, rotation.acted + RESTS - time.monotonic()))
        assert rotation.steps == STEPS[:STEPS.index(rotation.step) + 1]
        assert rotation.value() == "of the east" and "RotationEnabled" not in rotation.describe()


def test_the_primary_region_dies(region):
    """The replicas are promoted, one by its owner and one by the region's operator, and rotate there. The dead region comes back, and its
    own secrets' rotations go on when its operator keeps them."""
    is_dead = threading.Event()
    rotations = [Rotation(region, what, "setSecret", lambda _: is_dead.wait() and "hang up", **REPLICAS) for what in ("one", "all")]
    for rotation in rotations:
        rotation.begin()
    for rotation in rotations:
        eventually(lambda rotation=rotation: rotation.acted and {"AWSPENDING"} in rotation.labels(region.west).values(), what="both under way")
    region.cluster.kill(EAST)
    is_dead.set()
    region.west.stop_replication_to_replica(SecretId=rotations[0].there)
    region_command(region.cluster, WEST, "promote", EAST)
    for rotation in rotations:
        expect_promoted(rotation)
        token = region.west.rotate_secret(SecretId=rotation.there, RotationLambdaARN=region.functions.arn("west", WEST),
                                          RotationRules={"AutomaticallyAfterDays": 30})["VersionId"]
        eventually(lambda rotation=rotation, token=token: "AWSCURRENT" in rotation.labels(region.west)[token], what="a rotation there")
    region.cluster.start(EAST)
    region_command(region.cluster, EAST, "rejoin", "--keep-all")
    for rotation in rotations:
        rotation.wait_rotated()
        rotation.wait_told("RotationStarted", "RotationSucceeded")
        # An attempt may have begun before the notice of the promotion arrived.
        assert rotation.steps[:2] == STEPS[:2] and rotation.steps[-4:] == STEPS


def test_an_endpoint_is_gone_for_a_day():
    """A scheduled rotation, tried again and again, with the same token; once the function is back, it succeeds."""
    with Region(nodes=1, has_clock=True) as region, region.webhook.clock.signing():
        def events():
            return region.recorded(arn)

        arn, token = region.begin("gone", days=1)
        region.wait_rotated(arn, token)
        eventually(lambda: len(events()) == 2, what="the end of the first rotation")  # A jump of the clock would time out its last step.
        port = region.functions.server.server_port
        region.functions.close()
        due = region.next_date(arn)
        region.later(int(due - time.time()) - HOUR)  # its window has been open for most of the day
        eventually(lambda: len(events()) >= 4, what="the first failure")
        eventually(lambda: ["AWSPENDING"] in region.labels(arn).values(), what="the version that is tried")
        before = region.client.describe_secret(SecretId=arn)
        pending = next(version for version, labels in before["VersionIdsToStages"].items() if labels == ["AWSPENDING"])
        assert before["VersionIdsToStages"][token] == ["AWSCURRENT"]
        region.later(24 * HOUR)
        seen = len(events())
        eventually(lambda: len(events()) > seen, what="another failure")
        after = region.client.describe_secret(SecretId=arn)
        assert after["LastRotatedDate"] == before["LastRotatedDate"] and after["VersionIdsToStages"] == before["VersionIdsToStages"]
        assert region.next_date(arn) == due  # which has passed
        region.functions.open(port)
        region.wait_rotated(arn, pending)
        eventually(lambda: events()[-1]["eventName"] == "RotationSucceeded", what="the last event")
        assert region.next_date(arn) > due + 24 * HOUR
        names = [event["eventName"] for event in events()]
        assert names == ["RotationStarted", "RotationSucceeded", "RotationStarted", *["RotationFailed"] * (len(names) - 4), "RotationSucceeded"]
        assert {event["additionalEventData"].get("Reason") for event in events()} == {None, "createSecret: cannot connect to the server"}
        eventually(lambda: sorted(region.told(arn)) == sorted(names), what="the webhook's events")
