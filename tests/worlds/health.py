"""Knows which regions the active faults leave healthy, and therefore which regions the checks may expect to serve."""
import dataclasses
import itertools
import math
import time
from collections.abc import Callable

RECOVERY_SECONDS = 15  # a region that has restarted needs this long with all other members, at most


@dataclasses.dataclass
class Fault:
    kind: str
    text: str
    nodes: set[str] = dataclasses.field(default_factory=set)  # the nodes that cannot serve
    cuts: set[tuple[str, str]] = dataclasses.field(default_factory=set)  # directions between nodes
    began: float = dataclasses.field(default_factory=time.monotonic)
    is_visible: bool = True  # `status` must report the fault when it lasts
    holds_machine: bool = False  # no other fault may stop or start these nodes
    undo: Callable[[], object] | None = lambda: None  # None if the fault is permanent


class Health:
    def __init__(self, deployment):
        self.deployment = deployment
        self.active = []
        self.damaged = set()  # regions that have lost data, until the world has verified them
        self.restarted = set()  # regions that have restarted completely, until they have had time to recover
        self.last_change = time.monotonic()
        self.last_cure = -math.inf

    def impaired_nodes(self):
        return {node for fault in self.active for node in fault.nodes}

    def working_regions(self):
        """Returns the members that have a quorum of healthy nodes."""
        impaired = self.impaired_nodes()
        nodes = {region: set(self.deployment.nodes_of(region)) for region in self.deployment.voters}
        return [region for region, own in nodes.items() if 2 * len(own - impaired) > len(own)]

    def are_linked(self, first, second):
        """An isolation does not count, because it impairs its nodes."""
        cuts = (cut for fault in self.active if fault.kind == "cut" for cut in fault.cuts)
        return not any({first, second} == set(map(self.deployment.region_of, cut)) for cut in cuts)

    def has_majority(self):
        candidates = [region for region in self.working_regions() if region not in self.damaged]
        return any(all(self.are_linked(*pair) for pair in itertools.combinations(regions, 2))
                   for regions in itertools.combinations(candidates, len(self.deployment.voters) // 2 + 1))

    def serving_nodes(self):
        """Returns a node of each member that must serve: the member works, and no link of it is cut."""
        impaired = self.impaired_nodes()
        regions = [region for region in self.working_regions()
                   if region in self.deployment.members and all(self.are_linked(region, other) for other in self.deployment.voters)]
        return [next(node for node in self.deployment.nodes_of(region) if node not in impaired) for region in regions if self.has_majority()]

    def isolated_nodes(self):
        """Returns the running nodes that have heard nothing from any other member."""
        deployment, cuts = self.deployment, self.cuts()
        return [node for node in deployment.nodes_of(*deployment.members) if self.is_free(node)
                and all((other, node) in cuts for other in deployment.nodes_of() if deployment.region_of(other) != deployment.region_of(node))]

    def reaches_a_member(self, region):
        """Returns true if a node of the region can exchange messages with a healthy node of another member."""
        deployment, cuts = self.deployment, self.cuts()
        others = {node for other in self.working_regions() if other != region for node in deployment.nodes_of(other)} - self.impaired_nodes()
        return any(cuts.isdisjoint({pair, pair[::-1]}) for pair in itertools.product(deployment.nodes_of(region), others))

    def hears_most_sites(self, region):
        """Returns true if at least two other places, and most of them, are healthy and have no cut link to the region."""
        deployment, impaired, cuts = self.deployment, self.impaired_nodes(), self.cuts()
        others = [other for other in deployment.voters if other != region]
        heard = [other for other in others if impaired.isdisjoint(deployment.nodes_of(other))
                 and not any({region, other} == set(map(deployment.region_of, cut)) for cut in cuts)]
        return len(heard) >= 2 and 2 * len(heard) > len(others)

    def cuts(self):
        return {cut for fault in self.active for cut in fault.cuts}

    def is_free(self, name):
        """Returns true if no active fault holds a machine of this node or region."""
        return not any(fault.holds_machine and fault.nodes.intersection(self.deployment.nodes_of(name)) for fault in self.active)

    def destroyed_regions(self):
        return {self.deployment.region_of(node) for fault in self.active if fault.undo is None for node in fault.nodes}

    def is_whole(self):
        return len(self.working_regions()) == len(self.deployment.voters) and len(self.serving_nodes()) == len(self.deployment.members)

    def forget_recovered_restarts(self):
        if self.is_whole() and time.monotonic() - self.last_change > RECOVERY_SECONDS:
            self.restarted.clear()
