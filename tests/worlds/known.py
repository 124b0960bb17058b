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
            return (word.lstrip("!") in [*violation["circumstances"], "check-" + violation["check"]]) != word.startswith("!")
        return violation["check"] in self.checks.split() and all(any(map(holds, words.split("|"))) for words in self.circumstances.split())


# The first row that fits explains a violation, so the narrower rows come first.
KNOWN = [
    # Whether a node may serve
    Known("wrong-clock-passes", "A region that hears fewer than two other places with a right clock passes its health checks "
          "while its own clock makes it refuse every signature.",
          "serves", "own-wrong_start|own-clock unanswered !hears-most-sites", (1000058, 1000130)),
    Known("restored-member-denies-a-secret", "A restored member that reaches no other member passes /readyz, and answers NotFound for a secret "
          "that was created after its backup.",
          "serves", "restore damaged-site own-isolate !unanswered !passes-current !former-site", (82913,)),
    Known("forgotten-group-refuses-a-key", "A region whose whole data folder has gone back to before its first group, and that reaches no peer, "
          "passes /readyz and gives a final refusal for a later access key.",
          "serves", "snapshot started-alone damaged-site own-isolate !unanswered !passes-current !former-site", (88538,)),

    # KMS keys
    Known("lost-key", "A member that has gone back to before a single-Region key of its own fails the reads of the secrets under that key, "
          "until the operator has given it another key.",
          "secret-kept", "before-key keyed !wrong-state", (1040012,)),

    # Backups
    Known("unacknowledged-namesake", "A member that was cut off backs up a user or secret whose creation was never acknowledged. An undo from "
          "its backups then refuses the real item as a namesake.",
          "undo", "repeated-namesake", (3003155,)),
]


def explain(violation):
    """Returns the first row that explains a violation, or None."""
    return next((known for known in KNOWN if known.explains(violation)), None)
