"""The program uses only RocksDB's interface for C, so it runs with a newer library than the one that it was built with."""
import re
import subprocess

import pytest

from cluster import BINARY, Cluster, eventually
from machine import lacks
from programs import find_installed

REGION = "us-east-1"
NEEDED = ("libstdc++.so.6", "libgcc_s.so.1", "libgflags.so*", "libsnappy.so*", "liblz4.so*", "libzstd.so*", "libjemalloc.so*")


def newer_library(folder):
    try:
        library = find_installed("lib/librocksdb.so", "rocksdb")
    except LookupError as error:
        lacks(str(error))
    [name] = re.findall(r"(?m)^\s*(librocksdb\S+) =>", subprocess.run(["ldd", BINARY], capture_output=True, text=True, check=True).stdout)
    (folder / name).symlink_to(library.resolve())
    for path in (path for pattern in NEEDED for path in library.parent.glob(pattern)):
        (folder / path.name).symlink_to(path)
    return {"LD_LIBRARY_PATH": str(folder)}


@pytest.mark.parametrize("is_newer", [False, pytest.param(True, marks=pytest.mark.tier_all)])
def test_a_node_starts_and_leaves_no_files_behind(tmp_path, is_newer):
    env = newer_library(tmp_path) if is_newer else {}
    with Cluster([REGION], nodes=3) as cluster:
        cluster.start().client(REGION, retries=5).create_secret(Name="kept", SecretString="value")
        for node in cluster.nodes_of() * 2:
            cluster.stop(node)
            cluster.start(node, env=env)
            assert not is_newer or "librocksdb.so.10" in open(f"/proc/{cluster.processes[node].pid}/maps").read()
            assert list(cluster.node_data(node).rglob("OPTIONS-*.dbtmp")) == []
            client = cluster.client(REGION, via=node, retries=5)
            client.put_secret_value(SecretId="kept", SecretString=node)
            assert eventually(lambda: client.get_secret_value(SecretId="kept")["SecretString"]) == node
