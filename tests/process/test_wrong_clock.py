"""A region starts once with its clock a year ahead (docs/reference/limits.md). Nothing is removed at once, and its schedules recover."""
import time

import backups
from app_commands import run
from clock import Clock
from cluster import Cluster, eventually
from enrolment import Host, invite
from functions import Functions, Template
from groups import EAST
from test_group_home import findings
from test_jobs import DAY, error_of, let_it_look, look_often, off_until

YEAR = 365 * DAY


def restart(cluster, clock, shift):
    cluster.stop(EAST)
    clock.move(shift)
    cluster.start(EAST, env=clock.environment())


def test_no_backup_and_no_version_is_removed_while_the_time_is_doubted():
    with Cluster([EAST]) as cluster:
        clock, target = Clock(cluster.folder), cluster.folder / "backups"
        look_often(cluster)
        backups.configure(cluster, EAST, target=target)
        client = cluster.start(env=clock.environment()).client(EAST, retries=3)
        client.create_secret(Name="many", SecretString="0")
        for number in range(110):
            client.put_secret_value(SecretId="many", SecretString=str(number))
        for _ in range(3):
            backups.backup(cluster, EAST, "create")
        backups.wait_safe(cluster, EAST)
        before = set(target.glob("*/backups/*"))
        restart(cluster, clock, YEAR)
        eventually(lambda: set(target.glob("*/backups/*")) - before, what="the backup that is due")
        with clock.signing():
            client.put_secret_value(SecretId="many", SecretString="last")
            let_it_look(cluster)
            page = client.list_secret_version_ids(SecretId="many", IncludeDeprecated=True, MaxResults=100)
            assert "NextToken" in page and len(before) >= 3 and before < set(target.glob("*/backups/*"))


def test_rotations_and_sessions_recover_when_the_clock_is_right_again():
    with Functions() as functions, Cluster([EAST], options=("--lambda-endpoint", functions.url)) as cluster:
        clock = Clock(cluster.folder)
        look_often(cluster)
        client, kms = cluster.start(env=clock.environment()).client(EAST, retries=3), cluster.client(EAST, service="kms", retries=3)
        functions["rotate"] = Template(client)
        client.create_secret(Name="db", SecretString="first")
        key = kms.create_key()["KeyMetadata"]["KeyId"]
        with clock.signing():
            off_until(cluster, {EAST: clock}, YEAR)
            client.rotate_secret(SecretId="db", RotationLambdaARN=functions.arn("rotate"), RotationRules={"AutomaticallyAfterDays": 30})
            assert eventually(lambda: client.describe_secret(SecretId="db").get("LastRotatedDate")).timestamp() > time.time() + YEAR - DAY
            kms.enable_key_rotation(KeyId=key)
            session = cluster.client(EAST, service="sts").get_session_token()["Credentials"]

            off_until(cluster, {EAST: clock}, 0)
            eventually(lambda: client.describe_secret(SecretId="db")["LastRotatedDate"].timestamp() < time.time() + DAY, what="the repair")
            eventually(lambda: "event=clock.future_dates repaired=3 waiting=0" in cluster.tail(EAST, 10**7), what="the secret and both keys")
            late = cluster.client(EAST, access_key=session["AccessKeyId"], secret_key=session["SecretAccessKey"],
                                  session_token=session["SessionToken"])
            assert error_of(late.list_secrets)[0] == "ExpiredTokenException"

            value = client.get_secret_value(SecretId="db")["SecretString"]
            off_until(cluster, {EAST: clock}, 66 * DAY - 300 - int(time.time()) % DAY)  # a rotation waits for its moment of the day
            eventually(lambda: client.get_secret_value(SecretId="db")["SecretString"] != value, what="the next rotation")


def test_status_reports_a_misdated_rotation_until_it_is_repaired():
    """The region remembers the wrong time, so it doubts the right one at first."""
    def advice():
        return findings(cluster, EAST).get("clock_off", {}).get("fix")

    with Functions() as functions, Cluster([EAST], options=("--lambda-endpoint", functions.url)) as cluster:
        clock = Clock(cluster.folder)
        look_often(cluster)
        client = cluster.start(env=clock.environment()).client(EAST, retries=3)
        functions["rotate"] = Template(client)
        client.create_secret(Name="db", SecretString="first")
        with clock.signing():
            off_until(cluster, {EAST: clock}, YEAR)
            client.rotate_secret(SecretId="db", RotationLambdaARN=functions.arn("rotate"), RotationRules={"AutomaticallyAfterDays": 30})
            eventually(lambda: client.describe_secret(SecretId="db").get("LastRotatedDate"))
            assert advice() is None
            restart(cluster, clock, 0)
            assert "within ten minutes" in eventually(advice, every=0.5)
            off_until(cluster, {EAST: clock}, 0)
            eventually(lambda: advice() is None and "unchecked" not in findings(cluster, EAST), every=0.5, what="the repair")


def test_the_manuals_cures_work_for_dates_that_no_job_repairs():
    with Cluster([EAST]) as cluster:
        clock, host = Clock(cluster.folder), Host(cluster.folder / "web")
        client = cluster.start(env=clock.environment()).client(EAST, retries=3)
        admin = {**host.env, **clock.environment(), "REDOUBT_CONFIG": str(cluster.config(EAST)), "REDOUBT_MACHINE_DIR": "/nonexistent"}
        host.env |= clock.environment()
        for name in ("db", "doomed"):
            client.create_secret(Name=name, SecretString="hush")
        with clock.signing():
            off_until(cluster, {EAST: clock}, YEAR)
            host.enrol(invite(admin, "web", "--secret", "db"))
            client.delete_secret(SecretId="doomed")
            off_until(cluster, {EAST: clock}, 0)
        assert "not valid before" in host.refusal("machine", "credentials")
        run(admin, "machine", "revoke", "web")
        assert host.enrol(invite(admin, "web"), "--replace").run("secret", "get", "db") == "hush"
        client.restore_secret(SecretId="doomed")
        assert client.delete_secret(SecretId="doomed")["DeletionDate"].timestamp() < time.time() + 31 * DAY
