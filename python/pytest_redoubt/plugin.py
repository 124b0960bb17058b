"""The pytest plugin: the fixture `redoubt`, its options, and its marker.

Tests with equal settings share one instance in each pytest process, so each worker of pytest-xdist has its own.
"""
import contextlib
import dataclasses
import os
import pathlib
import shlex
import sys
from collections.abc import Iterator
from typing import Any

import boto3
import pytest

from . import aws
from .errors import RedoubtError, StartError
from .instance import Redoubt
from .moto_server import Moto

INSTANCES_MAX = 3  # When tests need more than this many settings, the least recently used instance is stopped.
OPTIONS = {
    "program": "path of the redoubt program (default: $REDOUBT_BINARY, the wheel's own, or redoubt on the PATH)",
    "regions": "names of the regions, separated by commas",
    "nodes": "number of nodes in each region",
    "seed": "seed file to load before each test",
    "options": "further arguments of `redoubt dev`",
    "moto": "yes: let moto answer the services that Redoubt lacks, and accept any access key",
    "endpoint": "URL of a running `redoubt dev --test` to use and reset, instead of starting one",
}


@dataclasses.dataclass(frozen=True)
class Settings:
    program: str | None
    regions: tuple[str, ...]
    nodes: int | None
    seed: str | None
    options: tuple[str, ...]
    endpoint: str | None
    moto: bool = False


def pytest_addoption(parser: pytest.Parser) -> None:
    group = parser.getgroup("redoubt")
    for name, description in {**OPTIONS, "global": "yes: send the calls of imports and of all tests and fixtures to one instance"}.items():
        group.addoption(f"--redoubt-{name}", metavar=name.upper(), help=description)
        parser.addini(f"redoubt_{name}", description)


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers",
                            "redoubt(regions, nodes, seed, options, program, moto): give the fixture `redoubt` an instance with these settings")
    endpoint = configured_settings(config).endpoint
    if endpoint and len(config.getoption("tx", None) or ()) > 1 and config.getoption("dist") != "no":
        raise pytest.UsageError(f"The workers of pytest-xdist cannot share the instance at {endpoint}, because each test resets it. "
                                "Run with -n 0, or leave out the endpoint so that each worker starts its own instance.")


def split_regions(regions: Any) -> tuple[str, ...]:
    return tuple(regions.replace(",", " ").split() if isinstance(regions, str) else regions or ())


def is_yes(text: str | None) -> bool:
    return (text or "no").lower() not in ("no", "false", "0")


def configured_settings(config: pytest.Config) -> Settings:
    """The command line takes precedence over the ini file. A path in the ini file is relative to that file."""
    def value(name: str, is_path: bool = False, fallback: str | None = None) -> str | None:
        text, base = config.getoption(f"redoubt_{name}") or fallback, config.invocation_params.dir
        if not text:
            text, base = config.getini(f"redoubt_{name}"), config.inipath.parent if config.inipath else base
        if text and is_path and (name != "program" or os.sep in text):
            return str(base / os.path.expanduser(text))
        return str(text) if text else None

    nodes = value("nodes")
    if nodes and not nodes.isdecimal():
        raise pytest.UsageError(f"--redoubt-nodes and redoubt_nodes take a number, such as 3, but got {nodes!r}.")
    try:
        options = tuple(shlex.split(value("options") or ""))
    except ValueError as error:
        raise pytest.UsageError(f"--redoubt-options and redoubt_options take arguments with a shell's quoting: {error}.") from None
    return Settings(value("program", True, os.environ.get("REDOUBT_BINARY")), split_regions(value("regions")), int(nodes) if nodes else None,
                    value("seed", True), options, value("endpoint"), is_yes(value("moto")))


def settings_of(item: pytest.Item) -> Settings:
    """A function's marker overrides its class's, which overrides its module's. A path in a marker is relative to the test's file."""
    settings = configured_settings(item.config)
    for marker in reversed(list(item.iter_markers("redoubt"))):
        changes = dict(marker.kwargs)
        if marker.args or not changes.keys() <= OPTIONS.keys() - {"endpoint"}:
            raise RedoubtError("The marker `redoubt` takes only the keywords regions, nodes, seed, options, program and moto, "
                               f"but got {[*marker.args, *changes]}.")
        if "regions" in changes:
            changes["regions"] = split_regions(changes["regions"])
        if "options" in changes:
            options = changes["options"]
            changes["options"] = tuple(shlex.split(options) if isinstance(options, str) else map(str, options))
        for name in ("seed", "program"):
            if changes.get(name) is not None:
                changes[name] = str(pathlib.Path(item.path).parent / changes[name])
        # Nobody can change the settings of an attached instance, so a marked test gets an instance of its own.
        settings = dataclasses.replace(settings, **changes, endpoint=None)
    return settings


class Instances:
    """The instances of one pytest process, by their settings."""

    def __init__(self) -> None:
        self._running: dict[Settings, Redoubt] = {}  # The most recently used instance is the last.
        self._failures: dict[Settings, str] = {}  # A failed start is not repeated, because each attempt can take a whole timeout.
        self._moto: Moto | None = None

    def clean_instance(self, settings: Settings) -> Redoubt:
        if settings in self._failures:
            raise StartError(self._failures[settings])
        instance = self._running.pop(settings, None)
        if instance and instance.process and not instance.process.is_running():
            instance.close()
            instance = None
        is_clean = instance is None and not settings.endpoint
        instance = instance or self._open(settings)
        try:
            if not is_clean:
                instance.reset()
            if settings.moto and self._moto:
                self._moto.reset()
        except BaseException:
            instance.close()
            raise
        self._running[settings] = instance
        return instance

    def _open(self, settings: Settings) -> Redoubt:
        if len(self._running) >= INSTANCES_MAX:
            self._running.pop(next(iter(self._running))).close()
        try:
            if settings.endpoint:
                return Redoubt.attach(settings.endpoint, ca_bundle=os.environ.get("AWS_CA_BUNDLE"))
            options = settings.options
            if settings.moto:
                self._moto = self._moto or Moto()
                options += ("--any-key", "--other-services", self._moto.url)
            return Redoubt.launch(regions=settings.regions, nodes=settings.nodes, seed=settings.seed, options=options, program=settings.program)
        except StartError as error:
            self._failures[settings] = str(error)
            raise

    def close(self) -> None:
        while self._running:
            self._running.popitem()[1].close()
        if self._moto:
            self._moto.close()


def pytest_sessionstart(session: pytest.Session) -> None:
    """With the setting `global`, one instance is there before the tests are imported, and is never reset."""
    config = session.config
    if not is_yes(config.getoption("redoubt_global") or config.getini("redoubt_global")) or config.pluginmanager.has_plugin("dsession"):
        return
    stack = contextlib.ExitStack()
    config.add_cleanup(stack.close)
    try:
        instance = stack.enter_context(contextlib.closing(Instances())).clean_instance(configured_settings(config))
    except RedoubtError as error:
        raise pytest.UsageError(str(error)) from None
    stack.enter_context(instance.redirect())

    @stack.callback
    def warn_if_unused() -> None:
        with contextlib.suppress(RedoubtError):
            if not config.getoption("collectonly") and not hasattr(config, "workerinput") and not instance.requests():
                print("No request has reached Redoubt. Does the suite start an emulator, or name an endpoint of its own?", file=sys.stderr)


@pytest.fixture(scope="session")
def _redoubt_instances() -> Iterator[Instances]:
    instances = Instances()
    yield instances
    instances.close()


def pytest_runtest_setup(item: Any) -> None:
    """Starts the redirection before the test's other fixtures, such as setup_method. pytest then also ends it after them.

    pytest calls this hook before its own, which sets up the fixtures, because this plugin is registered later."""
    definitions = item._fixtureinfo.name2fixturedefs if hasattr(item, "_fixtureinfo") else {}
    ours, *overrides = definitions.get("redoubt") or [None]
    if ours and ours.func.__module__ == __name__ and all("redoubt" in override.argnames for override in overrides):
        wider = [name for name in item.fixturenames if definitions.get(name) and definitions[name][-1].scope != "function"]
        item.fixturenames[:] = dict.fromkeys([*wider, "_redoubt_redirection", *item.fixturenames])


def set_environment(instance: Redoubt, monkeypatch: pytest.MonkeyPatch) -> None:
    """The test may change these variables with monkeypatch too. They are restored in the right order only if monkeypatch makes all the changes."""
    variables = instance.environment()
    for name in os.environ.keys() - variables.keys():
        monkeypatch.delenv(name)
    for name, value in variables.items() - os.environ.items():
        monkeypatch.setenv(name, value)


@pytest.fixture
def _redoubt_redirection(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch, _redoubt_instances: Instances) -> Iterator[Redoubt]:
    try:
        instance = _redoubt_instances.clean_instance(settings_of(request.node))
    except RedoubtError as error:
        raise pytest.fail.Exception(str(error), pytrace=False) from None
    configured = aws.configured_endpoints()
    set_environment(instance, monkeypatch)

    start = instance.process.output_size() if instance.process else 0
    with aws.redirected(instance.endpoint, instance.ca_bundle, instance.regions[0], configured):
        yield instance
        # A rotation function must end while boto3 is still redirected, or its next call would go to AWS.
        if not instance.remove_rotation_functions():
            instance.reset()
    if instance.process:
        request.node.add_report_section("teardown", "redoubt output", instance.process.output(start))


@pytest.fixture
def redoubt(monkeypatch: pytest.MonkeyPatch, _redoubt_redirection: Redoubt) -> Redoubt:
    """Regions of Redoubt, reset before each test. During the test, boto3 clients and child processes reach them instead of AWS."""
    # An autouse fixture may have set other keys meanwhile, as many projects do to keep their tests away from AWS.
    if _redoubt_redirection.environment() != dict(os.environ):
        set_environment(_redoubt_redirection, monkeypatch)
        boto3.DEFAULT_SESSION = aws.new_session()
    return _redoubt_redirection
