"""Two sites and a witness for tests (docs/witness.md)."""
import contextlib

import groups
from cluster import Cluster, eventually
from groups import EAST, WEST
from test_group_automatic import NAME
from test_group_home import AUTOMATIC, IDENTITIES, settle

WITNESS = "eu-north-1"
SITES = (EAST, WEST)
PLACES = (*SITES, WITNESS)
OPTIONS = (*AUTOMATIC, "--witness", WITNESS)


def wait_protected(cluster, region=EAST):
    """Waits until the witness votes for the identities too, and all members are in sync. Returns the group of the secrets."""
    def is_protected():
        group = groups.show(cluster, region, IDENTITIES)
        return group["automatic"] and group["witnesses"] == [WITNESS]
    settle(cluster, region)
    eventually(is_protected, every=0.1, what="the witness in the group of the identities")
    settle(cluster, region)
    return groups.show(cluster, region)


@contextlib.contextmanager
def deployment(options=OPTIONS, has_faults=True, log_level="warn", settings="", binaries=(), **more):
    """Yields a group of both sites with the secret NAME. The first site is its primary. `settings` are for all nodes, and `binaries`
    maps places to other programs."""
    with Cluster(SITES, witness=WITNESS, **more) as cluster:
        cluster.binaries.update(binaries)
        if settings:
            (cluster.data / "settings.conf").write_text(settings)
            cluster.prepare()
        for config in map(cluster.config, cluster.nodes_of()):
            config.write_text(config.read_text().replace("log_level = warn", f"log_level = {log_level}\nfaults = {str(has_faults).lower()}"))
        cluster.start()
        if has_faults:
            cluster.spoil({})
        groups.create(cluster, options=options)
        cluster.client(EAST, retries=3).create_secret(Name=NAME, SecretString="first")
        if WITNESS in options:
            wait_protected(cluster)
        yield cluster
