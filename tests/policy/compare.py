#!/usr/bin/python3
"""Asks a judge of access about random cases, and compares it with the reference; or, with --properties, with itself.

    compare.py --judge PROGRAM [--seed N] [--count N] [--properties]

The judge reads a case a line (cases.py says what is in one) and writes a line {"allowed": bool, "reason": "..."} for each, in order. It may
keep its answers back until its input ends. The first answer that is wrong is shown with all that belongs to it, and the exit status is 1.
Case I of seed N is the first of seed N + I, so `--seed` with `--count 1` replays any alone.
"""
import argparse
import collections
import json
import pathlib
import queue
import shlex
import subprocess
import sys
import threading

import cases
import properties
import reference

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "process"))

from seed import IS_LONG, SEED  # noqa: E402


def against_reference(seed):
    """A check: its name, cases, and a function of the judge's answers to them that returns what is wrong, or None."""
    case = cases.case(seed)
    allowed, reason = reference.decide(case)
    right = {"allowed": allowed, "reason": reason}
    return reason, [case], lambda answers: None if answers == [right] else f"the reference says {json.dumps(right)}"


class Judge:
    """The program, with a thread that writes to it: neither side's pipe can fill up while both wait."""

    def __init__(self, command, checks):
        self.process = subprocess.Popen(shlex.split(command), stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8")
        # Without a bound of its own, as a judge may keep answers back; the pipes bound how far the writer can be ahead of one that does not.
        self.asked = queue.SimpleQueue()
        threading.Thread(target=self.write, args=(checks,), daemon=True).start()

    def write(self, checks):
        try:
            with self.process.stdin as stdin:
                for check in checks:
                    self.asked.put(check)
                    for case in check[1]:
                        stdin.write(json.dumps(case) + "\n")
        except BrokenPipeError:
            pass  # whoever reads the answers sees that there are none
        finally:
            self.asked.put(None)

    def answer(self):
        line = self.process.stdout.readline()
        try:
            return json.loads(line)
        except ValueError:
            return f"no answer: {line!r}"

    def end(self):
        """What a sanitizer finds at the end is in the status."""
        more, status = self.process.stdout.read(), self.process.wait()
        if more or status:
            print(f"the judge said more than was asked: {more[:200]!r}" if more else f"the judge ended with status {status}")
        return 1 if more or status else 0


def show(seed, options, name, asked, answers, complaint):
    for case, answer in zip(asked, answers):
        print(json.dumps(case, indent=2, ensure_ascii=False))
        print(f"the judge says {json.dumps(answer)}")
    print(f"{name}: {complaint}")
    print(f"again, alone: compare.py --judge {shlex.quote(options.judge)} --seed {seed} --count 1{' --properties' if options.properties else ''}")


def run(options):
    make = properties.check if options.properties else against_reference
    judge = Judge(options.judge, (make(seed) for seed in range(options.seed, options.seed + options.count)))
    names = collections.Counter()
    for seed, (name, asked, complain) in enumerate(iter(judge.asked.get, None), options.seed):
        answers = [judge.answer() for _ in asked]
        complaint = complain(answers)
        if complaint:
            show(seed, options, name, asked, answers, complaint)
            judge.process.kill()
            return 1
        names[name] += 1
    for name, count in names.most_common():
        print(f"{count:8} {name}")
    return judge.end()


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--judge", required=True, metavar="PROGRAM", help="with its arguments, if it has any")
    parser.add_argument("--seed", type=int, default=SEED)
    parser.add_argument("--count", type=int, default=40_000 if IS_LONG else 10_000)
    parser.add_argument("--properties", action="store_true", help="check what must be so whatever the rules' details")
    options = parser.parse_args()
    print(f"seed {options.seed}", flush=True)
    return run(options)


if __name__ == "__main__":
    sys.exit(main())
