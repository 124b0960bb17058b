"""Decides whether tests/run may repeat a failed case. tests/README.md, "Flaky tests", has the rules."""
import re

import pytest

import simulator
from evidence import CRASH

# A program that SIGABRT or SIGSEGV has ended has one of these exit statuses in Python or in a shell.
CRASH_STATUS = re.compile(r"(?<![\w.:-])(-6|-11|134|139)(?![\w.:-])")
# The error codes by which the API reports that something is missing, or that a caller has no access.
ERROR_CODES = re.compile(r"NotFoundException|ParameterNotFound|NoSuchEntity|DecryptionFailure|InvalidCiphertext|AccessDenied|InvalidClientTokenId"
                         r"|UnrecognizedClient|ExpiredToken|SignatureDoesNotMatch|InvalidSignature|InvalidIdentityToken")
# Words that show that an assertion, or the case that makes it, is about data or access. A wrong match only costs a repetition.
SUBJECTS = re.compile(r"SecretString|SecretBinary|Plaintext|DID NOT RAISE|\b40[13]\b|(?<![a-z])(values?\b|los[est]|surviv|outliv|kee?ps?_|kept"
                      r"|acknowledg|never|deni|deny|refus|revo[kc]|deactivat|forbid|allow|permi|rights|authori[sz]|leak|canary)")


def causes(error: BaseException | None) -> list[BaseException]:
    """Returns the exception and those that led to it. The clean-up after an assertion often fails with an error of its own."""
    chain: list[BaseException] = []
    while error is not None and error not in chain:
        chain.append(error)
        error = error.__cause__ or error.__context__
    return chain


def why_final(item: pytest.Item, error: BaseException, report: pytest.TestReport, log_lines: list[str]) -> str | None:
    """Returns the reason for which the failure must stand, or None if the case may be repeated."""
    errors = causes(error)
    messages = "\n".join(f"{type(each).__name__}: {each}" for each in errors)
    if CRASH_STATUS.search(messages) or CRASH.search("\n".join([messages, report.capstdout, report.capstderr, *log_lines])):
        return "a crash or a sanitizer's report"
    if simulator.IS_SIMULATED:
        return "load cannot change a simulation"
    if mark := item.get_closest_marker("never_repeated"):
        return mark.args[0]
    if any(type(each).__name__ == "Violation" for each in errors):
        return "a history checker"
    if "should take at least" in messages:
        return "load cannot make a step too fast"
    subject = ERROR_CODES.search(messages)
    if not subject and any(isinstance(each, (AssertionError, pytest.fail.Exception)) for each in errors):
        failed_lines = re.findall(r"(?m)^>.*", report.longreprtext)
        subject = SUBJECTS.search("\n".join([item.name, messages, *failed_lines]))
    return f"it may be about lost data or access ({subject[0]!r})" if subject else None


def shared_fixtures(item: pytest.Item) -> set[str]:
    """Returns the fixtures through which an earlier case can have prepared this one."""
    definitions = item._fixtureinfo.name2fixturedefs
    return {name for name, stack in definitions.items() if stack[-1].scope in ("class", "module")}


def select(items: list[pytest.Item], names: list[str]) -> list[pytest.Item]:
    """Returns the named cases, and the earlier cases that share a fixture with them. A failure that depends on the order therefore recurs."""
    chosen: list[pytest.Item] = []
    needed: set[str] = set()
    for item in reversed(items):
        if item.name in names or shared_fixtures(item) & needed:
            chosen.insert(0, item)
            needed |= shared_fixtures(item)
    return chosen
