"""Follows the cure of a refusal, or of a finding of `redoubt status --json`, as docs/reference/cures.md describes it. The worlds and
test_cures_*.py use this."""
import itertools
import json
import re

LISTS = ("problems", "notices", "losses")
JSON_ERRORS = {"REDOUBT_ERROR_FORMAT": "json"}
LOOK_STATUSES = (0, 1, 3)  # a command that only shows something may exit with what it has found


class StepFailed(Exception):
    def __init__(self, words, done):
        super().__init__(f"redoubt {' '.join(words)}: exit {done.returncode}: {' '.join((done.stdout + done.stderr).split())}")
        self.words, self.done = words, done


class Person:
    """Knows the machines and what has happened to them, but no procedure."""

    def answer(self, finding):
        """Returns true if the answer to the cure's question is yes."""
        raise NotImplementedError

    def act(self, finding, step, shown):
        """Does a step that has no command. `shown` is the output of the cure's latest `look`."""
        raise NotImplementedError

    def fill(self, blank, step, shown):
        """Returns the values for a blank. The command runs once for each."""
        raise NotImplementedError

    def type(self, step, words):
        """Runs a command at the step's place, and returns a CompletedProcess for each machine on which it has run."""
        raise NotImplementedError


def refusal_in(done):
    """Returns the first error that has a cure, or None. The command must have run with JSON_ERRORS."""
    errors = (json.loads(line) for line in done.stderr.splitlines() if line.startswith("{") and done.returncode > 0)
    return next((error for error in errors if "cure" in error), None)


def steps_for(finding, person):
    cure = finding["cure"]
    answer = ("yes" if person.answer(finding) else "no") if "question" in cure else None
    return [step for step in cure["steps"] if step.get("answer", answer) == answer]


def commands_of(step, person, shown):
    blanks = step["blanks"].split(",") if "blanks" in step else []
    for values in itertools.product(*(person.fill(blank, step, shown) for blank in blanks)):
        filled = dict(zip(blanks, map(str, values)))
        yield [re.sub(r"[^=:]+", lambda match: filled.get(match[0], match[0]), word) for word in step["command"].split(" ")[1:]]


def follow(finding, person):
    """Does every step of a cure. Raises StepFailed at the first command that fails."""
    shown = ""
    for step in steps_for(finding, person):
        if "command" not in step:
            person.act(finding, step, shown)
        for words in commands_of(step, person, shown) if "command" in step else ():
            for done in person.type(step, words):
                if done.returncode not in (LOOK_STATUSES if step["act"] == "look" or words[:2] == ["region", "diff"] else (0,)):
                    raise StepFailed(words, done)
                shown = done.stdout if step["act"] == "look" else shown
