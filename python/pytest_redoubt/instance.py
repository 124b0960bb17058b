"""An instance of `redoubt dev --test`, with a method for each verb of its control API. docs/reference/test-mode.md is the reference of the verbs."""
import contextlib
import datetime
import os
import time
import warnings
from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Literal, TypedDict, cast

import botocore.config

from . import aws, control
from .control import Duration, duration_text
from .errors import ControlError, RedoubtError, StartError, hide_frames
from .functions import Functions, Handler
from .process import Process, has_option

if TYPE_CHECKING:
    from typing_extensions import NotRequired  # Python 3.10 lacks it, and type checkers bring this module.

__tracebackhide__ = hide_frames

START_SECONDS = 60
FUNCTION_SECONDS = 10.0  # A reset waits this long for rotation functions that are still running.


class Faults(TypedDict):
    """The state of the nodes, and the faults that are in force."""

    message: str
    changed: bool
    nodes: list[dict[str, Any]]
    links: list[dict[str, Any]]
    holds: list[dict[str, Any]]
    timetable: "NotRequired[dict[str, Any]]"


class Advance(TypedDict):
    """The new time, and the numbers of secrets and keys that became due. `skipped` has the reason for each region that did not take part."""

    now: datetime.datetime
    offset_ms: int
    rotated: int
    failed: int
    deleted: int
    keys_rotated: int
    keys_deleted: int
    skipped: dict[str, str]


class Request(TypedDict):
    """An entry of the journal. It never contains a secret's value."""

    id: int
    time: str
    region: str | None
    service: str | None
    operation: str | None
    secret: str | None
    secrets: "NotRequired[list[str]]"
    parameters: dict[str, Any]
    truncated: "NotRequired[bool]"
    access_key: str | None
    attempt: int | None
    outcome: str
    status: int | None
    error: str | None
    request_id: str | None
    injected: bool
    rule: int | None
    latency_ms: int
    duration_ms: int | None


class Redoubt:
    """Regions behind one endpoint. Get an instance from the fixture `redoubt`, from launch(), or from attach().

    Each method returns when its effect is in force, and raises ControlError if the instance refuses it. Threads can share an instance.
    """

    access_key_id = aws.ACCESS_KEY_ID
    secret_access_key = aws.SECRET_ACCESS_KEY

    def __init__(self, endpoint: str, regions: Sequence[str], ca_bundle: str | None = None, process: Process | None = None,
                 functions: Functions | None = None) -> None:
        self.endpoint = endpoint
        self.regions = list(regions)
        self.ca_bundle = ca_bundle
        self.process = process
        """The program that launch() started. It is None for an attached instance."""
        self._functions = functions

    @classmethod
    def launch(cls, *, regions: Sequence[str] | None = None, nodes: int | None = None, seed: str | os.PathLike[str] | None = None,
               options: Sequence[str | os.PathLike[str]] = (), program: str | os.PathLike[str] | None = None,
               timeout: float = START_SECONDS) -> "Redoubt":
        """Starts an instance on a free port, and returns when it is ready. Raises StartError otherwise.

        `seed` is the path of a seed file, and `options` are further arguments of `redoubt dev`. Without `program`, the environment variable
        REDOUBT_BINARY names the program, or else the wheel's own program is used, or `redoubt` on the PATH.
        """
        if isinstance(options, str):
            raise TypeError(f"options must be a list of arguments, such as {options.split()}")
        arguments, further = [], [str(option) for option in options]
        if regions:
            arguments += ["--regions", regions if isinstance(regions, str) else ",".join(regions)]
        if nodes is not None:
            arguments += ["--nodes", str(nodes)]
        if seed is not None:
            arguments += ["--seed", os.path.abspath(seed)]
        with contextlib.ExitStack() as on_failure:
            functions = None
            if not has_option(further, "--lambda-endpoint"):
                functions = on_failure.enter_context(Functions())
                arguments += ["--lambda-endpoint", functions.url]
            process = Process(program, [*arguments, *further], timeout)
            on_failure.pop_all()
        return cls(process.announcement["endpoint"], process.announcement["regions"], process.announcement.get("ca_bundle"), process, functions)

    @classmethod
    def attach(cls, endpoint: str, *, ca_bundle: str | None = None, timeout: float = START_SECONDS) -> "Redoubt":
        """Uses an instance that somebody else runs, such as a container. Waits up to `timeout` seconds for it to be ready."""
        endpoint, deadline = endpoint.rstrip("/"), time.monotonic() + timeout
        control.connection_to(endpoint, ca_bundle)  # A malformed URL fails at once.
        while True:
            try:
                health = control.call(endpoint, ca_bundle, "health", None, control.CONNECT_SECONDS)
                return cls(endpoint, health["regions"], ca_bundle)
            except RedoubtError as error:
                if isinstance(error, ControlError) and error.status != 503:
                    raise StartError(error.message) from None
                if time.monotonic() >= deadline:
                    raise StartError(f"The instance was not ready after {timeout:g} s: {error}") from None
            time.sleep(0.05)

    def close(self) -> None:
        """Stops an instance that launch() started, which deletes its temporary data. An attached instance keeps running."""
        if self.process:
            self.process.stop()
        if self._functions:
            self._functions.close()

    def __enter__(self) -> "Redoubt":
        return self

    def __exit__(self, *exception: object) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<Redoubt {self.endpoint} {','.join(self.regions)}>"

    # Clients

    def client(self, region: str | None = None, service: str = "secretsmanager", *, retries: int = 0,
               credentials: Mapping[str, Any] | None = None, config: Any = None) -> Any:
        """Returns a boto3 client for a region, by default the first. The user's AWS configuration and proxies do not affect the client.

        The client signs as the account's root, unless `credentials` is the AccessKey of CreateAccessKey or the Credentials of AssumeRole.
        `config` is a botocore Config, for example with a shorter read_timeout.
        """
        defaults = botocore.config.Config(retries={"mode": "standard", "total_max_attempts": retries + 1})
        return aws.create_client(self.endpoint, self.ca_bundle, region or self.regions[0], service, credentials,
                                 defaults.merge(config) if config else defaults)

    def environment(self, region: str | None = None) -> dict[str, str]:
        """Returns a copy of os.environ that points the AWS SDKs of a child process at this instance."""
        return aws.environment(self.endpoint, self.ca_bundle, region or self.regions[0])

    def redirect(self, region: str | None = None) -> contextlib.AbstractContextManager[None]:
        """Within the block, boto3 clients and child processes reach this instance instead of AWS. The fixture does this for each test."""
        return aws.redirected(self.endpoint, self.ca_bundle, region or self.regions[0], aws.configured_endpoints())

    def rotation_function(self, handler: Handler, *, name: str = "rotate", region: str | None = None) -> str:
        """Serves a Lambda handler until the next reset, and returns its RotationLambdaARN. The handler runs in a thread of this process.

        Within redirect(), the handler's boto3 clients use the secret's region by default, as they would in Lambda.
        """
        if not (self.process and self._functions):
            raise RedoubtError("rotation_function() needs an instance that this package has started without --lambda-endpoint. "
                               "For another instance, serve the function at its --lambda-endpoint.")
        self._functions.add(name, handler)
        return f"arn:aws:lambda:{region or self.regions[0]}:{self.process.announcement['account']}:function:{name}"

    def remove_rotation_functions(self, timeout: float = 0.5) -> bool:
        """Stops serving the rotation functions. Returns whether their running calls have ended within `timeout` seconds."""
        return self._functions is None or self._functions.remove_all(timeout)

    # The control API

    def control(self, verb: str, /, **body: Any) -> dict[str, Any]:
        """Sends `POST /_redoubt/VERB`, and returns the answer. Members whose value is None are left out."""
        return control.call(self.endpoint, self.ca_bundle, verb, {name: value for name, value in body.items() if value is not None})

    def reset(self) -> None:
        """Deletes all data, faults, error rules and the journal, returns to real time, starts all nodes, and loads the seed."""
        if self._functions and not self._functions.remove_all(0):
            # The first reset ends the faults for which a function may be waiting. The second removes what the function has done since.
            self.control("reset")
            if not self._functions.remove_all(FUNCTION_SECONDS):
                self._functions.abandon_calls()
                warnings.warn(f"A rotation function is still running {FUNCTION_SECONDS:g} s after a reset. Its later calls can disturb another "
                              "test, or reach AWS. Let the function return before the test ends.", stacklevel=2)
        self.control("reset")

    # Nodes and links. A target is a region, or one node such as "us-east-1/0".

    def _fault(self, **body: Any) -> Faults:
        return cast(Faults, self.control("faults", **body))

    def faults(self) -> Faults:
        """Lists the nodes and the faults."""
        return self._fault()

    def kill(self, target: str) -> Faults:
        """Kills the target's processes. The target keeps its data, and stays down until start()."""
        return self._fault(kill=target)

    def start(self, target: str, *, timeout: Duration | None = None) -> Faults:
        """Starts a killed target again, and waits until it serves."""
        return self._fault(start=target, timeout=duration_text(timeout))

    def pause(self, target: str) -> Faults:
        """Makes the target hang until resume()."""
        return self._fault(pause=target)

    def resume(self, target: str, *, timeout: Duration | None = None) -> Faults:
        """Lets a paused target continue."""
        return self._fault(resume=target, timeout=duration_text(timeout))

    def partition(self, a: str, b: str, *, one_way: bool = False) -> Faults:
        """Cuts the link between two targets. With `one_way`, only the messages from `a` to `b` are lost."""
        return self._fault(partition=[a, b], one_way=one_way)

    def delay(self, a: str, b: str, time: Duration, *, one_way: bool = False) -> Faults:
        """Delays each message between two targets."""
        return self._fault(delay=[a, b], time=duration_text(time), one_way=one_way)

    def drop(self, a: str, b: str, percent: float, *, one_way: bool = False) -> Faults:
        """Loses a share of the messages between two targets."""
        return self._fault(drop=[a, b], percent=percent, one_way=one_way)

    def heal(self, a: str | None = None, b: str | None = None) -> Faults:
        """Repairs the link between two targets. Without arguments, repairs all links and releases all held secrets."""
        return self._fault(heal=True if a is None and b is None else [a, b])

    def play(self, timetable: str, *, wait: bool = False) -> Faults:
        """Plays the text of a timetable of faults in the background. With `wait`, the call returns after the last step."""
        return self._fault(play=timetable, wait=wait)

    def stop_playing(self) -> Faults:
        """Stops the timetable."""
        return self._fault(play=False)

    # Replication

    def hold(self, secret: str, *, to: str | None = None) -> Faults:
        """Holds back the replication of a secret, to one region or to all."""
        return self._fault(hold=secret, to=to)

    def step(self, secret: str, *, to: str | None = None) -> Faults:
        """Lets one change of a held secret through."""
        return self._fault(step=secret, to=to)

    def release(self, secret: str, *, to: str | None = None) -> Faults:
        """Ends a hold."""
        return self._fault(release=secret, to=to)

    def fail(self, source: str, destination: str, message: str | None = None) -> Faults:
        """Makes replication from one region to another fail with this status message, until heal()."""
        return self._fault(fail=[source, destination], message=message)

    def wait(self, until: Literal["in-sync", "ready", "rotated"] = "in-sync", *, secret: str | None = None, region: str | None = None,
             running_only: bool = False, timeout: Duration | None = None) -> dict[str, Any]:
        """Returns when the condition holds. After the timeout, ControlError says what is still pending.

        With `running_only`, killed and paused regions do not count. With `secret`, the answer's `exists` says whether the name was found.
        """
        return self.control("wait", until=until, secret=secret, region=region, running_only=running_only or None, timeout=duration_text(timeout))

    def wait_for_primary(self, group: str | None = None, *, region: str | None = None, timeout: Duration | None = None) -> str:
        """Waits until a failover group has a primary that takes writes, or until `region` is that primary. Returns the primary's region."""
        return str(self.control("wait", until="primary", group=group, region=region, timeout=duration_text(timeout))["region"])

    # API errors

    def inject(self, code: str | None = None, *, region: str | None = None, service: str | None = None, operation: str | None = None,
               secret: str | None = None, count: int | None = None, skip: int | None = None, probability: float | None = None,
               seed: int | None = None, message: str | None = None, status: int | None = None, latency: Duration | None = None,
               drop: Literal["request", "response"] | None = None) -> int:
        """Adds a rule that makes matching requests fail with `code`, take longer, or lose their connection. Returns the rule's id.

        Without `count` or `probability`, the rule applies to every matching request until clear_errors(). `skip` lets that many through first.
        Without `seed`, the instance chooses one for the probability, and errors() shows it.
        """
        if code is None and latency is None and drop is None:
            raise TypeError("inject() needs an effect: code, latency or drop")
        return int(self.control("errors", code=code, region=region, service=service, operation=operation, secret=secret, count=count, skip=skip,
                                probability=probability, seed=seed, message=message, status=status, latency=duration_text(latency), drop=drop)["id"])

    def errors(self) -> list[dict[str, Any]]:
        """Lists the rules of inject()."""
        return list(self.control("errors")["rules"])

    def clear_errors(self, rule: int | None = None) -> None:
        """Removes one rule, or all rules."""
        self.control("errors", clear=True if rule is None else rule)

    # The clock

    def now(self) -> datetime.datetime:
        """Returns the instance's time."""
        return parse_time(self.control("clock")["now"])

    def advance(self, duration: Duration, *, timeout: Duration | None = None) -> Advance:
        """Moves the instance's clock forward, and waits for the work that became due."""
        return self._move_clock(advance=duration_text(duration), timeout=duration_text(timeout))

    def advance_to(self, moment: datetime.datetime, *, timeout: Duration | None = None) -> Advance:
        """Works like advance(), but takes the new time. A datetime without a time zone is local time."""
        text = moment.astimezone(datetime.timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")
        return self._move_clock(set=text, timeout=duration_text(timeout))

    def _move_clock(self, **body: Any) -> Advance:
        answer = self.control("clock", **body)
        return cast(Advance, {**answer, "now": parse_time(answer["now"])})

    # The journal

    def requests(self, operation: str | None = None, *, region: str | None = None, service: str | None = None, secret: str | None = None,
                 after: int | None = None) -> list[Request]:
        """Returns the matching requests, oldest first. Warns if the journal has overflowed, because the list may then be incomplete."""
        requests: list[Request] = []
        while True:
            answer = self.control("requests", operation=operation, region=region, service=service, secret=secret, after=after)
            requests += answer["requests"]
            after = answer.get("next")
            if after is None:
                break
        if answer["dropped"]:
            warnings.warn(f"The journal has dropped its oldest {answer['dropped']} requests. Call clear_requests() before the calls that you "
                          "want to count.", stacklevel=2)
        return requests

    def clear_requests(self) -> None:
        """Empties the journal."""
        self.control("requests", clear=True)


def parse_time(text: str) -> datetime.datetime:
    return datetime.datetime.fromisoformat(text.replace("Z", "+00:00"))  # Python 3.10 does not read the Z.
