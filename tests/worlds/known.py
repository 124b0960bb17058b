"""The faults that the worlds find and that are not fixed yet. A violation that no row explains fails the run.

test_worlds.py requires that every row still appears. Whoever fixes a fault must therefore delete its row."""
import dataclasses


@dataclasses.dataclass(frozen=True)
class Known:
    name: str
    description: str
    checks: str  # the row explains a violation of one of these checks
    circumstances: str  # the violation must have all these words; "one|other" needs either word, and "!word" forbids it
    seeds: tuple[int, ...]  # at least one of these worlds shows the fault

    def explains(self, violation):
        def holds(word):
            return (word.lstrip("!") in violation["circumstances"]) != word.startswith("!")
        return violation["check"] in self.checks.split() and all(any(map(holds, words.split("|"))) for words in self.circumstances.split())


# The first row that fits explains a violation, so the narrower rows come first.
KNOWN = [
    Known("started-alone", "A region that has lost its group, and starts without reaching any member, serves clients as if it had no group. "
          "Its tokens work nowhere else. A region with a witness waits instead.",
          "secret-kept identity-kept token", "started-alone !unanswered !witness", (3151, 5557, 6546)),
    Known("lost-key", "A member that has gone back to before a single-Region key of its own cannot store the secrets under that key.",
          "secret-kept", "before-key keyed !wrong-state", (1010880, 1010856)),
]


def explain(violation):
    """Returns the first row that explains a violation, or None."""
    return next((known for known in KNOWN if known.explains(violation)), None)
