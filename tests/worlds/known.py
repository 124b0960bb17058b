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
    Known("not-current", "A member that is cut off does not tell balancers.",
          "current", "", (24, 14)),
    Known("key-calls", "KMS calls fail while the region for which they are signed is away.",
          "key-calls", "signing-region-away", (24, 46)),
    Known("wrong-clock", "A member passes on the refusals of a signing region whose clock is wrong.",
          "secret-kept identity-kept", "unanswered during-clock signing-region-away", (46, 69)),
    Known("wrong-clock-node", "A member forwards KMS calls to a node of the signing region whose clock is wrong, and passes on its refusals.",
          "key-calls", "during-clock", (1790,)),
    Known("started-alone", "A region that has lost its group, and starts without reaching any member, serves clients as if it had no group.",
          "secret-kept identity-kept", "started-alone wrong-state", (1130,)),

    Known("local-key-secret", "A secret under a key that too few members have does not fail over, and keeps a new member out.",
          "secret-kept replacement", "local-key keyed|during-destroy keyed|!wrong-state", (45, 108)),
    Known("lost-key", "A member that has gone back to before a key never gets that key again.",
          "writes secret-kept replacement", "before-key keyed|impaired keyed|!wrong-state", (26, 86)),
]


def explain(violation):
    """Returns the first row that explains a violation, or None."""
    return next((known for known in KNOWN if known.explains(violation)), None)
