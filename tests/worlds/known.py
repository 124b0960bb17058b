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
    # Whether a node may serve
    Known("started-alone", "A region that has lost its group, and starts without reaching any member, serves clients as if it had no group. "
          "Its tokens work nowhere else. A region with a witness waits instead.",
          "secret-kept identity-kept token serves", "started-alone !unanswered|damaged-site !witness", (62, 94, 126)),
    Known("replacement-fails-clients", "A new site passes its health checks before it is a member, and cannot serve the group's secrets.",
          "serves secret-kept identity-kept token", "new-site-waits !lost-site-back", (573, 1437, 2173)),
    Known("first-site-stays-empty", "The site that `init` has made keeps its peers only in its store. Rebuilt, it serves as an empty deployment.",
          "secret-kept identity-kept token serves writes identity-writes key-calls status cure", "installed first-site-emptied", (1000001, 1000049)),
    Known("later-peers-are-forgotten", "A site that is rebuilt or restored refuses the sites that were invited after that state.",
          "cure writes identity-writes key-calls serves secret-kept identity-kept", "installed before-new-site", (41, 247, 395)),
    Known("ready-but-refusing", "A site with a witness that has lost its data passes /readyz while it refuses every secret.",
          "serves", "witness damaged-site unanswered !passes-current", (1000030, 1000094, 1000126)),
    Known("restored-site-refuses-keys", "A site that lacks identities after a restore passes /readyz, and refuses valid keys with an error that no "
          "SDK retries.", "serves", "damaged-site !unanswered !passes-current", (1000020, 1000032, 1000042)),
    Known("wrong-clock-passes", "A region of one node passes its health checks while its clock makes it refuse every signature.",
          "serves", "own-wrong_start|own-clock unanswered", (1000058, 1000122, 1000130)),
    Known("dates-stay-ahead", "For some seconds after its clock was set back, a node issues sessions with the wrong date. They count as expired.",
          "identity-kept", "was-ahead expired", (1020194,)),
    Known("clone-stops-group", "A copy of a machine stops the writes or the failovers of the whole group, and `status` does not name it.",
          "writes identity-writes key-calls status cure", "during-clone", (1000016, 1000074)),
    Known("clones-end-quorum", "After copies of two of its three nodes have run at once, a region has no leader until somebody recovers it.",
          "writes identity-writes key-calls cure", "quorum-cloned", (1020208,)),
    Known("clone-leaves-doubt", "After a copy of a region has run, its peers go on verifying the replicas.",
          "cure", "cloned kind-replicas_unconfirmed", (122,)),
    Known("sdk-attempts", "A member that is cut off refuses all attempts of a current SDK before the balancer has noticed.",
          "sdk", "at-struck-member|at-former-site", (16, 24, 42)),

    # `protect` on an account that is in use
    Known("protect-changes-access", "`protect` lets callers read what they could not read, and locks others out.",
          "access", "after-protect !unanswered", (1, 3, 5)),
    Known("failover-changes-access", "Conditions on the region give another result when another member is the primary.",
          "access", "caller-guard-rail|caller-by-primary|caller-not-at-home !after-protect", (1, 5, 7)),
    Known("members-decide-differently", "If a replica had another key than its primary, a caller's access depends on the member that answers.",
          "access", "caller-without-keys secret-keyed/replica !unanswered", (1020091,)),
    Known("multi-region-keys", "`protect` skips multi-Region keys. They keep it from protecting the account, and from replacing a site.",
          "cure", "multi-region-key kind-loss_of_keys|kind-loss_of_secrets|step-protect|step-failover-group", (573, 19, 31)),
    Known("equal-aliases", "`protect` cannot take the keys of several regions if they have the same alias.",
          "cure", "equal_aliases kind-loss_of_keys|kind-loss_of_secrets", (1000047, 1000081)),

    # Lost sites
    Known("advice-for-a-lost-site", "`invite` advises a command on a site that is lost.", "advice", "step-invite", (573, 3)),
    Known("removed-site-serves", "A site that was replaced and boots again passes /readyz?current. If it has heard of its removal, it also "
          "acknowledges new secrets that the group never gets.",
          "serves secret-kept identity-kept token event status cure", "lost-site-back", (1000669, 29)),
    Known("old-witness-votes", "A witness that was replaced and boots again is still accepted, and keeps its successor from counting.",
          "cure witness writes identity-writes key-calls", "old-witness-back", (1000797, 1001789)),
    Known("outside-replica-fails", "A restored primary gets its writes back from its group, but a replica outside the group that has those writes "
          "stays failed until somebody overwrites it.", "cure", "restore outside_replicas kind-replication_failed", (1000038,)),
    Known("lost-key", "A member that has gone back to before a single-Region key of its own cannot store the secrets under that key.",
          "secret-kept cure", "before-key keyed|kind-group_secrets_failed !wrong-state", (44, 64, 68)),
]


def explain(violation):
    """Returns the first row that explains a violation, or None."""
    return next((known for known in KNOWN if known.explains(violation)), None)
