"""The data folder that a release leaves to those after it: two regions of three nodes with one of everything, killed at a busy moment.

`python3 tests/process/golden.py LEVEL` makes tests/golden/level_LEVEL/dev.tar.xz with the program that REDOUBT_BINARY names, once a release;
the file is never made anew. Every later release opens it (test_golden.py). The nodes know each other by address, so they get one that nobody
else has.
"""
import json
import pathlib
import socket
import sys
import tarfile
import time

import golden_access
import golden_level_7
import golden_level_8
import golden_level_9
import golden_level_10
import golden_level_11
import golden_level_12
import golden_level_13
import golden_level_14
from cluster import BINARY, Cluster, eventually, wait_in_sync
from functions import Functions, idle

GOLDEN = pathlib.Path(__file__).resolve().parents[1] / "golden"
EAST, WEST = "us-east-1", "us-west-2"
HOST, PORT = "127.82.66.3", 17080
FUNCTION = f"arn:aws:lambda:{EAST}:123456789012:function:rotate"
POLICY = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Principal": {"AWS": "arn:aws:iam::123456789012:root"},
                                                  "Action": "secretsmanager:GetSecretValue", "Resource": "*"}]}
TAGS = [{"Key": "team", "Value": "golden"}, {"Key": "empty", "Value": ""}]
WINDOW_DAYS = 30
TURN_SECONDS = 600
LEFT_OUT = ("LOG", "OPTIONS", "LOCK", "root-account", "machine")  # they name the machine or its paths, and a start creates them again


class Folder(Cluster):
    """The regions of an archive, or of one to be made."""

    def __init__(self, archive=None, nodes=3, functions="http://127.0.0.1:9"):
        self.archive = archive
        self.turn = socket.socket(socket.AF_UNIX)
        eventually(self.take_turn, TURN_SECONDS, every=0.1, what="the end of another test of a golden folder")
        super().__init__(regions=(EAST, WEST), nodes=nodes, options=("--bind", HOST, "--lambda-endpoint", functions))

    def take_turn(self):
        """The folder's addresses are fixed, so a machine runs one folder at a time. An abstract socket is a lock that every user can take."""
        try:
            self.turn.bind(f"\0redoubt-golden-{PORT}")
        except OSError:
            return False
        return True

    def prepare(self, *options):
        self.port = PORT
        if self.archive:
            with tarfile.open(self.archive) as archive:
                archive.extractall(self.folder)
            self.data.chmod(0o700)
            for path in self.data.rglob("node.*"):
                path.unlink()  # certificates last two years: made anew
        super().prepare(*options)

    def host(self, name):
        return HOST

    def client(self, *names, **options):
        """The audit trail keeps what clients say of themselves, and theirs tell of the machine."""
        return super().client(*names, user_agent="golden", **options)

    def close(self):
        super().close()
        self.turn.close()


def fill(folder):
    """One of everything. Nothing that is compared later depends on the clock, but for the window of a deletion."""
    east, west = folder.client(EAST), folder.client(WEST)
    east.create_secret(Name="golden/plain", SecretString="one", Description="of three versions", Tags=TAGS)
    two = east.put_secret_value(SecretId="golden/plain", SecretString="two", VersionStages=["AWSCURRENT", "KEPT"])["VersionId"]
    east.put_secret_value(SecretId="golden/plain", SecretString="three")
    east.update_secret(SecretId="golden/plain", Description="of three versions, described anew", KmsKeyId="alias/aws/secretsmanager")
    east.tag_resource(SecretId="golden/plain", Tags=[{"Key": "gone", "Value": "soon"}])
    east.untag_resource(SecretId="golden/plain", TagKeys=["gone"])
    assert sorted(east.describe_secret(SecretId="golden/plain")["VersionIdsToStages"][two]) == ["AWSPREVIOUS", "KEPT"]
    east.create_secret(Name="golden/binary", SecretBinary=bytes(range(256)))
    east.create_secret(Name="golden/empty")  # no version
    east.create_secret(Name="golden/policy", SecretString="guarded")
    east.put_resource_policy(SecretId="golden/policy", ResourcePolicy=json.dumps(POLICY))
    east.create_secret(Name="golden/large", SecretString="x" * 65536)
    east.create_secret(Name="golden/rotated", SecretString="before")
    east.rotate_secret(SecretId="golden/rotated", RotationLambdaARN=FUNCTION, RotationRules={"AutomaticallyAfterDays": 100})
    for name in ("golden/replicated", "golden/promoted", "golden/late", "golden/gone"):
        east.create_secret(Name=name, SecretString="first", Tags=TAGS, AddReplicaRegions=[{"Region": WEST}])
        wait_in_sync(east, name, [WEST])
    east.put_secret_value(SecretId="golden/replicated", SecretString="second")
    wait_in_sync(east, "golden/replicated", [WEST])
    west.stop_replication_to_replica(SecretId="golden/promoted")
    west.put_secret_value(SecretId="golden/promoted", SecretString="its own")
    east.remove_regions_from_replication(SecretId="golden/gone", RemoveReplicaRegions=[WEST])
    east.delete_secret(SecretId="golden/gone", ForceDeleteWithoutRecovery=True)
    west.create_secret(Name="golden/taken", SecretString="of the west")
    east.create_secret(Name="golden/taken", SecretString="of the east", AddReplicaRegions=[{"Region": WEST}])  # fails
    west.create_secret(Name="golden/west", SecretString="west", AddReplicaRegions=[{"Region": EAST}])
    wait_in_sync(west, "golden/west", [EAST])
    east.create_secret(Name="golden/deleted", SecretString="comes back")
    east.delete_secret(SecretId="golden/deleted", RecoveryWindowInDays=WINDOW_DAYS)


def make(level):
    target = GOLDEN / f"level_{level}"
    assert not (target / "dev.tar.xz").exists(), f"{target} has one already; it is never made anew"
    with Functions() as functions, Folder(functions=functions.url) as folder:
        functions["rotate"] = idle
        folder.start()
        kept = golden_level_13.fill_theft(folder)
        fill(folder)
        kept |= golden_access.fill(folder)
        golden_level_7.fill(folder, kept)
        golden_level_8.fill(folder, kept)
        golden_level_9.fill(folder)
        golden_level_10.fill(folder, kept)
        golden_level_11.fill(folder, kept)
        golden_level_12.fill(folder, kept, FUNCTION)
        golden_level_13.fill(folder, kept)
        golden_level_14.fill(folder, kept)
        folder.node_command(f"{EAST}/0", "token")
        eventually(lambda: all((folder.node_data(n) / "members").exists() for n in folder.nodes_of()), what="the files of members")
        # Some of it lies in tables then, and there is more than one term.
        folder.stop(EAST)
        folder.start(EAST)
        # One node lags, and the other region does not hear of the last change; it is on its way from one root key to another.
        folder.kill(folder.followers(EAST)[0])
        golden_access.rotate_root(folder, WEST)
        folder.kill(WEST)
        folder.client(EAST, via=folder.wait_leader(EAST)).put_secret_value(SecretId="golden/late", SecretString="second, not shipped")
        golden_level_9.write_unshipped(folder)
        golden_level_10.write_unconfirmed(folder)
        folder.kill(EAST)
        (folder.data / "made").write_text(f"{int(time.time())}\n")
        (folder.data / "kept").write_text(json.dumps(kept))
        for path in sorted(folder.data.rglob("*")):
            if path.name.startswith(LEFT_OUT) or path.is_socket() or path.name in ("env", "lock"):
                path.unlink()
        target.mkdir(exist_ok=True)
        with tarfile.open(target / "dev.tar.xz", "w:xz", preset=9) as archive:
            archive.add(folder.data, arcname="data", filter=lambda info: info if info.isfile() or info.isdir() else None)
    print(f"{target / 'dev.tar.xz'}: {(target / 'dev.tar.xz').stat().st_size} bytes, by {BINARY}")


if __name__ == "__main__":
    make(int(sys.argv[1]))
