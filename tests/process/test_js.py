"""The main job with AWS's SDK for JavaScript: with the pinned version, and in the tier all with the newest one."""
import subprocess

import pytest

from cluster import Cluster
from npm import installed_client


@pytest.mark.parametrize("is_newest", [False, pytest.param(True, marks=pytest.mark.tier_all)], ids=["pinned", "newest"])
def test_round_trip(is_newest):
    folder, node = installed_client(is_newest=is_newest)
    with Cluster() as cluster:
        cluster.start()
        done = subprocess.run([node, "roundtrip.mjs", cluster.endpoint("us-east-1")], cwd=folder, env=cluster.environment(),
                              capture_output=True, text=True, timeout=180)
        assert done.returncode == 0 and done.stdout.strip() == "ok", done.stdout + done.stderr
