"""`redoubt dev --witness`, as a test double and with a folder that is used again."""
import datetime
import subprocess

import botocore.exceptions
import pytest

from cluster import BINARY
from groups import EAST, WEST
from pytest_redoubt import Redoubt
from witness import SITES, WITNESS

SEED = f"""
secrets:
  app/db: first
failover_groups:
  apps: {{prefix: app/, witness: {WITNESS}, acks: majority, automatic: true}}
"""


def prepare(folder, *options):
    return subprocess.run([BINARY, "dev", "--start", "no", "--data", folder, *options], capture_output=True, text=True, timeout=60, check=False)


def test_the_double_fails_over_with_its_witness_also_after_a_reset(tmp_path):
    (tmp_path / "seed.yaml").write_text(SEED)
    with Redoubt.launch(regions=SITES, seed=tmp_path / "seed.yaml", options=["--witness", WITNESS]) as redoubt:
        assert redoubt.regions == Redoubt.attach(redoubt.endpoint).regions == list(SITES)
        assert redoubt.process.announcement["witness"] == WITNESS
        with pytest.raises(botocore.exceptions.ClientError):
            redoubt.client(WITNESS).list_secrets()
        for _ in range(2):
            redoubt.wait()
            redoubt.advance(datetime.timedelta(days=40))
            assert redoubt.client(WEST).get_secret_value(SecretId="app/db")["SecretString"] == "first"
            redoubt.partition(EAST, WEST)
            redoubt.client(EAST).put_secret_value(SecretId="app/db", SecretString="second")
            redoubt.kill(EAST)
            assert redoubt.wait_for_primary("apps") == WEST
            assert redoubt.client(WEST).get_secret_value(SecretId="app/db")["SecretString"] == "second"
            redoubt.kill(WITNESS)
            redoubt.reset()


def test_a_region_does_not_change_its_kind(tmp_path):
    tmp_path.chmod(0o700)
    assert "a region of its own" in prepare(tmp_path, "--regions", f"{EAST},{WEST}", "--witness", WEST).stderr
    assert prepare(tmp_path, "--regions", f"{EAST},{WEST}", "--witness", WITNESS).returncode == 0
    assert "was made as a witness" in prepare(tmp_path, "--regions", f"{EAST},{WEST},{WITNESS}").stderr
    assert "was made as a full region" in prepare(tmp_path, "--regions", EAST, "--witness", WEST).stderr
