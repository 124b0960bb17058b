"""Three regions of three nodes under a nemesis, judged by what clients saw in all of them (stories.py): each region's own secrets are what one copy
would have been, a replica shows what its home committed and never goes back, and nothing that was deleted, removed or promoted comes back or is
overwritten by itself. First the judge, on histories made by hand.

REDOUBT_SEED replays a run's choices (not its timing), REDOUBT_HISTORY_SECONDS makes it longer.
"""
import time

import pytest

from history import OK, UNKNOWN, NO_SECRET, History, Operation, Violation
from machine import lacks
from nemesis import Nemesis, endure, seconds
from netns import Network, NetworkCluster
from seed import IS_LONG
from stories import Story, Teller, Visitor, World, judge, judge_story, settle

pytestmark = pytest.mark.never_repeated("a history checker")

SECONDS = seconds(60 if IS_LONG else 30)
REGIONS = HOME, AWAY, OTHER = "us-east-1", "us-west-2", "eu-west-1"
TELLERS, VISITORS = 4, 6


# -- the judge --

def at(region, kind, start, end, version=NO_SECRET, outcome=OK):
    return Operation(kind, "s", start, end, outcome, version, where=f"{region}/1")


def story(asked=(1,), **lives):
    """`away`: (began, ended) of its own life; `deleted`: at home."""
    made = Story("s", HOME, REGIONS)
    made.places[HOME].began = 0
    made.places[AWAY].asked = list(asked)
    if "away" in lives:
        made.places[AWAY].began, made.places[AWAY].ended = lives["away"]
    if "deleted" in lives:
        made.places[HOME].ended, made.places[HOME].deleted = lives["deleted"]
    return made


NEVER = float("inf")
WRITTEN = [at(HOME, "create", 1, 2, "a"), at(HOME, "put", 3, 4, "b"), at(HOME, "put", 5, 6, "c")]
OWN = [at(AWAY, "create", 10, 11, "own"), at(AWAY, "put", 12, 13, "own2")]
POSSIBLE = {
    "late": (story(), [at(AWAY, "read", 2, 3), at(AWAY, "read", 7, 8, "a"), at(AWAY, "read", 9, 10, "c")]),
    "seen before it is acknowledged": (story(), [at(AWAY, "read", 5.1, 5.2, "c")]),
    "writes that overlap, in either order": (story(), [at(HOME, "put", 5, 6, "d"), at(AWAY, "read", 7, 8, "c"), at(AWAY, "read", 9, 10, "d")]),
    "removed and asked for again": (story(asked=(1, 9)), [at(AWAY, "read", 7, 8, "c"), at(AWAY, "read", 9, 10), at(AWAY, "read", 11, 12, "c")]),
    "promoted": (story(away=(11, NEVER)), OWN + [at(AWAY, "read", 8, 9, "c"), at(AWAY, "read", 14, 15, "own2")]),
    "promoted, then forced over": (story(away=(11, 20)), OWN + [at(AWAY, "read", 21, 22, "own2"), at(AWAY, "read", 23, 24, "c")]),
    "deleted": (story(deleted=(20, 21)), [at(HOME, "read", 20, 20.5, "c"), at(HOME, "read", 22, 23)]),
    "an unknown write that is seen": (story(), [at(HOME, "put", 5, NEVER, "u", UNKNOWN), at(AWAY, "read", 90, 91, "u")]),
}
IMPOSSIBLE = {
    "invented": (story(), [at(AWAY, "read", 7, 8, "x")]),
    "not yet written": (story(), [at(AWAY, "read", 3, 4, "c")]),
    "back to an older one": (story(), [at(AWAY, "read", 7, 8, "c"), at(AWAY, "read", 9, 10, "b")]),
    "removed, and there again": (story(), [at(AWAY, "read", 7, 8, "c"), at(AWAY, "read", 9, 10), at(AWAY, "read", 11, 12, "c")]),
    "promoted, and overwritten": (story(away=(11, NEVER)), OWN + [at(AWAY, "read", 14, 15, "c")]),
    "promoted, and gone": (story(away=(11, NEVER)), OWN + [at(AWAY, "read", 14, 15)]),
    "promoted, and a write lost": (story(away=(11, NEVER)), OWN + [at(AWAY, "read", 14, 15, "own")]),
    "forced over, and there again": (story(away=(11, 20)), OWN + [at(AWAY, "read", 21, 22, "c"), at(AWAY, "read", 23, 24, "own2")]),
    "deleted, and there again": (story(deleted=(20, 21)), [at(HOME, "read", 22, 23, "c")]),
    "a write at home lost": (story(), [at(HOME, "read", 7, 8, "b")]),
}


@pytest.mark.parametrize("name", POSSIBLE)
def test_judge_accepts(name):
    what, operations = POSSIBLE[name]
    judge_story(what, WRITTEN + operations)


@pytest.mark.parametrize("name", IMPOSSIBLE)
def test_judge_rejects(name):
    what, operations = IMPOSSIBLE[name]
    with pytest.raises(Violation):
        judge_story(what, WRITTEN + operations)


# -- the run --

class Storm(Nemesis):
    """Nodes are killed, paused, restarted and deposed in any region; regions are cut off from each other, one way or both, nodes from all; what
    regions say to each other is late, or lost."""

    def __init__(self, cluster, history):
        super().__init__(cluster, history)
        self.kinds = [self.cut_regions, self.cut_one_way, self.cut_off_node, self.spoil, self.trouble, self.trouble, self.trouble]
        self.turns = 0

    def is_content(self):
        return self.turns >= len(self.kinds)

    def once(self):
        if self.turns % len(self.kinds) == 0:
            self.random.shuffle(self.kinds)
        self.cluster.spoil({})  # a node that was started says nothing to other regions before it has been told
        self.kinds[self.turns % len(self.kinds)]()
        self.turns += 1
        time.sleep(self.random.uniform(0.3, 1.2))

    def trouble(self):
        region = self.random.choice(self.cluster.regions)
        node = f"{region}/{self.random.randrange(self.cluster.n_nodes)}"
        what = self.random.choice((self.kill, self.kill, self.pause, self.pause, self.transfer, self.restart))
        what((self.random.random() < 0.6 and self.cluster.leader(region)) or node)

    def cut(self, what, *cuts):
        seconds = self.random.uniform(1, 6)
        self.note(f"{what} for {seconds:.2f} s")
        for senders, receivers in cuts:
            self.cluster.cut(self.cluster.nodes_of(*senders), self.cluster.nodes_of(*receivers))
        time.sleep(seconds)
        self.cluster.network.heal()
        self.note("healed")

    def cut_regions(self):
        one, other = self.random.sample(self.cluster.regions, 2)
        self.cut(f"{one} and {other} are parted", ([one], [other]), ([other], [one]))

    def cut_one_way(self):
        one, other = self.random.sample(self.cluster.regions, 2)
        self.cut(f"{one} does not reach {other}", ([one], [other]))

    def spoil(self):
        one, other = self.random.sample(self.cluster.regions, 2)
        there, back = ({"delay_ms": self.random.choice((0, 20, 300)), "loss": self.random.choice((0, 20, 200))} for _ in range(2))
        self.note(f"{one} to {other}: {there}, back: {back}")
        self.cluster.spoil({one: [{"region": other, "to": there, "from": back}]})
        time.sleep(self.random.uniform(2, 6))
        self.cluster.spoil({})
        self.note("healed")

    def end(self):
        self.cluster.spoil({})

    def cut_off_node(self):
        node = self.random.choice(self.cluster.nodes_of())
        self.cut(f"{node} is alone", ([node], self.cluster.regions), (self.cluster.regions, [node]))


@pytest.fixture
def network():
    try:
        made = Network(9)
    except OSError as error:
        lacks(f"network namespaces: {error}")
    yield made
    made.close()


def test_regions(network):
    with NetworkCluster(REGIONS, network, faults=True) as cluster:
        cluster.start()
        history = History()
        world = World(cluster, history)
        tellers = [Teller(i, world) for i in range(TELLERS)]
        endure(Storm(cluster, history), history, tellers + [Visitor(100 + i, world) for i in range(VISITORS)], SECONDS)
        for region in REGIONS:
            cluster.wait_ready(region)
        print(f"{len(world.stories)} stories:", [teller.done for teller in tellers])
        began = time.monotonic()
        settle(world)
        print(f"settled in {time.monotonic() - began:.1f} s")
        judge(world)
        print({(kind, outcome): history.count(outcome, kind) for kind in ("create", "put", "read") for outcome in (OK, "refused", UNKNOWN)})
