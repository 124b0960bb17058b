"""A URL that sends clients to the API without TLS needs [api] allow_plain, unless it is loopback. The addresses are never called: a node only
checks its file, and stores such a URL for a region that is not running."""
import pytest

import groups
from cluster import Cluster
from groups import EAST, WEST
from settings import edit

PLAIN, SECURE = "http://secrets.invalid:7400", "https://secrets.invalid"
WOULD_CHANGE = 3  # the exit code of a dry run


@pytest.mark.parametrize("key", ["public_url", "url"])
def test_the_file(key):
    with Cluster([EAST]) as cluster:
        def check(**api):
            edit(cluster.config(EAST), api=api)
            done = groups.run(cluster, EAST, "config", "check")
            return done.returncode, f"[api] {key}: clients would send secrets" in done.stdout + done.stderr

        assert check(**{key: PLAIN}) == (1, True)
        assert [check(**{key: url}) for url in (SECURE, "http://localhost:1", "http://127.0.0.2", "http://[::1]:1")] == [(0, False)] * 4
        assert check(**{key: PLAIN}, allow_plain="true") == (0, False)


def test_the_stored_setting():
    with Cluster([EAST, WEST]) as cluster:
        def store(urls, *options):
            return groups.run(cluster, EAST, "config", "set", f"api.public_url={urls}", *options)

        cluster.start(EAST)
        for options in (["--dry-run"], ["--region", WEST], ["--region", WEST, "--accept-lockout"]):
            refused = store(PLAIN, *options)
            assert refused.returncode == 1 and "allow_plain = true" in refused.stderr, refused
        assert store(f"{cluster.endpoint(EAST)},{PLAIN}", "--dry-run").returncode == WOULD_CHANGE  # machines can still leave a former URL

        cluster.stop(EAST)
        edit(cluster.config(EAST), api={"allow_plain": "true"})
        cluster.start(EAST)
        assert store(PLAIN, "--region", WEST).returncode == 0


def test_a_node_without_allow_plain_ignores_a_stored_url():
    with Cluster([EAST]) as cluster:
        cluster.node_data(EAST).mkdir(mode=0o700, exist_ok=True)
        (cluster.node_data(EAST) / "stored-settings").write_text(f"all api.public_url {PLAIN}\n")
        assert PLAIN not in groups.run(cluster, EAST, "config", "show", "--all").stdout
        edit(cluster.config(EAST), api={"allow_plain": "true"})
        assert PLAIN in groups.run(cluster, EAST, "config", "show", "--all").stdout
