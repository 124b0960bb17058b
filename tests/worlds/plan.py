"""The choices that a seed makes before its world begins.

Each world has only some of the workloads and kinds of fault. Such worlds reach deeper than worlds that have everything (Groce and others,
"Swarm Testing", 2012), and one known fault does not hide all the others."""
import dataclasses
import random

from aims import AIMS, SINGLE_AIMS

REGIONS = ("us-east-1", "us-west-2", "eu-west-1", "ap-south-1", "sa-east-1")
WITNESS = "eu-north-1"
WITNESS_SEEDS = 1_000_000  # every second block of this many seeds has a witness
OPTIONS = {"automatic": ("--acks", "majority", "--automatic"), "majority": ("--acks", "majority"), "acks-1": ()}
# The share of the worlds that have each workload, and each kind of fault.
WORKLOADS = {"values": 1, "users": 0.75, "roles": 0.3, "shared_keys": 0.35, "local_keys": 0.5, "rotation": 0.25, "pages": 0.2, "feed": 0.2,
             "replicas": 0.25, "outside_replicas": 0.1, "adopted": 0.3}
FAULTS = {"isolate": 0.7, "cut": 0.35, "kill": 0.5, "power_cut": 0.15, "pause": 0.25, "disk": 0.2, "clock": 0.15, "order": 0.3,
          "snapshot": 0.25, "restore": 0.15, "rebuild": 0.2, "replace": 0.12}
# A second generator chooses from the following tables, so that their growth leaves the earlier choices of a seed as they are.
MORE_FAULTS = {"clone": 0.1, "wrong_start": 0.12}
INSTALLED_FAULTS = {"replace": 0.3, "replace_two": 0.2, "rebuild": 0.15}
PAST = {"scattered": 0.5, "replicas": 0.5, "regional_keys": 0.4, "former_key": 0.3, "replica_key": 0.3, "equal_aliases": 0.3,
        "lone_multi_region_key": 0.2, "multi_region_pair": 0.3}
# The remainder of the seed by 8 decides whether the manual's commands build the deployment, and whether the world has an aim.
INSTALLED_SEEDS, AIMED_SEEDS = (1, 3, 5, 7), (5, 6)
MISTAKEN_SEEDS = (1, 5, 10)  # the remainders by 11 of the seeds whose administrator makes mistakes


@dataclasses.dataclass
class Plan:
    members: list[str]
    spare: list[str]  # regions outside the group, which can have replicas or replace a member
    nodes: int  # in each region, or only in the first one if the deployment is installed
    mode: str  # a key of OPTIONS
    prefix: str  # the group's prefix, which is empty for the whole account
    signing_region: str
    balancer: str
    delay: float  # between two regions, in seconds
    workloads: list[str]
    faults: list[str]
    n_steps: int
    takes_keys: bool  # the group owns the new KMS keys
    widens: bool  # the administrator widens the prefix to "app" while the faults strike
    has_ambushes: bool  # faults strike a region just after it has taken something over
    witness: str | None = None
    is_installed: bool = False  # `init`, `invite`, `join` and `protect` make the deployment
    past: list[str] = dataclasses.field(default_factory=list)  # functions of past.py, which run before `protect`
    mishap: str | None = None  # the first `protect` meets its "interruption", or the "loss" of the primary
    mishap_seconds: float = 0  # after the start of that command
    aim: str | None = None  # a key of AIMS
    interrupts: bool = False  # some administrative commands are killed
    checks_sdk: bool = False  # a current SDK writes right after a fault has struck the healthy group
    is_patient: bool = False  # the operator also waits for the end of a problem that only describes the last minute

    @property
    def options(self):
        return OPTIONS[self.mode]

    @property
    def has_backups(self):
        return "restore" in self.faults or "mistakes" in self.workloads

    @property
    def has_majority_acks(self):
        return self.mode != "acks-1"


def some(shares, rng):
    return [name for name, share in shares.items() if rng.random() < share]


def aim_of(seed: int) -> str | None:
    if seed in SINGLE_AIMS or seed % 8 not in AIMED_SEEDS:
        return SINGLE_AIMS.get(seed)
    names = [name for name in AIMS if name not in SINGLE_AIMS.values()]
    return names[(seed // 8 * len(AIMED_SEEDS) + seed % 2) % len(names)]


def begin(seed: int) -> tuple[Plan, random.Random, random.Random]:
    """Returns the plan, and the generators of the nemesis and of the rest. The faults of a seed hardly depend on how the product answers."""
    nemesis_rng = random.Random(seed)
    rng = random.Random(nemesis_rng.random())
    return choose(seed, nemesis_rng), nemesis_rng, rng


def choose(seed: int, rng: random.Random) -> Plan:
    plan, more = by_hand(seed, rng), random.Random(f"more {seed}")
    plan = dataclasses.replace(plan, checks_sdk=more.random() < 0.5, faults=plan.faults + some(MORE_FAULTS, more),
                               interrupts=more.random() < 0.4, is_patient=more.random() < 0.04, aim=aim_of(seed))
    needs = AIMS[plan.aim].needs if plan.aim else {}
    if needs.get("is_installed", seed % 8 in INSTALLED_SEEDS):
        plan = installed(plan, more)
    if plan.aim:
        return aimed(plan, needs, more)
    if seed % 1_000_000 >= 91_000 and seed % 9 == 0 and plan.mode == "automatic":  # lower seeds are pinned in tests
        return rekeyed(plan)
    # The undo names a time, so all clocks must agree. The choice takes no random number, so that other seeds keep their worlds.
    if seed % 11 in MISTAKEN_SEEDS and plan.mode == "automatic" and not {"clock", "wrong_start"} & set(plan.faults):
        plan = dataclasses.replace(plan, workloads=[*plan.workloads, "mistakes"])
    if seed % 1_000_000 >= 92_000 and seed % 5 in (2, 3) and plan.mode == "automatic":
        plan = dataclasses.replace(plan, workloads=[*plan.workloads, "guards"])
    return dataclasses.replace(plan, mishap=more.choice((None, "interruption", "loss")), mishap_seconds=6 * more.random()**2) if plan.past else plan


def installed(plan: Plan, rng: random.Random) -> Plan:
    members = plan.members[:2 if plan.witness else 3]
    faults = plan.faults + some(INSTALLED_FAULTS, rng)
    return dataclasses.replace(plan, is_installed=True, members=members, spare=[], mode="automatic", prefix="", takes_keys=True, widens=False,
                               nodes=1 if {"restore", "rebuild"} & set(faults) else plan.nodes, faults=faults, n_steps=rng.randint(2, 7),
                               signing_region=plan.signing_region if plan.signing_region in members else members[0],
                               workloads=[name for name in plan.workloads if name != "outside_replicas"],
                               past=some(PAST, rng) if rng.random() < 0.7 else [])


def rekeyed(plan: Plan) -> Plan:
    """Sessions and tokens end with their keys, and the nemesis knows only the first authority's files."""
    ended = ("roles", "pages", "feed", "renewal", "authorities")
    faults = ("isolate", "cut", "kill", "power_cut", "pause", "disk", "strand")
    return dataclasses.replace(plan, workloads=[*(name for name in plan.workloads if name not in ended), "rekeying"],
                               faults=[name for name in plan.faults if name in faults] or ["kill"])


def aimed(plan: Plan, needs: dict, rng: random.Random) -> Plan:
    """An aim needs three members of one node and no fault that could keep it from its marks. Random faults follow it."""
    members = plan.members[:2 if plan.witness else 3]
    return dataclasses.replace(plan, **{"mode": "automatic", **needs, "faults": plan.faults + needs.get("faults", []),
                                        "workloads": sorted({*plan.workloads, *needs.get("workloads", [])})},
                               members=members, nodes=1, past=[], n_steps=rng.randint(0, 3),
                               signing_region=plan.signing_region if plan.signing_region in members else members[0])


def by_hand(seed: int, rng: random.Random) -> Plan:
    workloads, faults = some(WORKLOADS, rng), some(FAULTS, rng) or ["isolate"]
    workloads += ["settings", "renewal"] * (seed % 6 == 1)  # no random number, so that other seeds keep their worlds
    # Lower seeds are pinned in tests, and keep their worlds. An undo would refuse settings that have other authorities.
    workloads += ["authorities"] * (seed % 1_000_000 >= 90_000 and seed % 6 == 4 and seed % 11 not in MISTAKEN_SEEDS)
    workloads += ["former_keys"] * (seed % 3 == 2)
    has_spare = "replace" in faults or "outside_replicas" in workloads
    n_members = 3 if has_spare or rng.random() < 0.95 else rng.choice((4, 5))
    nodes = 3 if n_members == 3 and not has_spare and not {"restore", "rebuild"} & set(faults) and rng.random() < 0.1 else 1
    members = list(REGIONS[:n_members])
    plan = Plan(members=members, spare=list(REGIONS[n_members:][:has_spare]), nodes=nodes,
                mode=rng.choices(list(OPTIONS), (8, 1, 1))[0], prefix=rng.choice(("app/", "app/", "")),
                signing_region=rng.choice((members[0], *members)), balancer=rng.choice(("round-robin", "round-robin", "first-ready")),
                delay=rng.choice((0.001, 0.01, 0.04)), workloads=workloads, faults=faults, n_steps=rng.randint(6, 14),
                takes_keys=seed % 4 != 0, widens=seed % 5 == 0, has_ambushes=seed % 7 == 0)
    return with_witness(plan, rng) if seed // WITNESS_SEEDS % 2 else plan


def with_witness(plan: Plan, rng: random.Random) -> Plan:
    """Replaces the last member by a witness. In most of these worlds the primary is lost while only the witness has its latest changes."""
    members = plan.members[:-1]
    return dataclasses.replace(plan, members=members, witness=WITNESS, mode=plan.mode if plan.has_majority_acks else "automatic",
                               signing_region=plan.signing_region if plan.signing_region in members else members[0],
                               faults=plan.faults + ["strand"] * rng.choice((0, 1, 2)))
