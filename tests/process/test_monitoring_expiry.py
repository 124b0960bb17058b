"""examples/expiry, as docs/monitoring.md describes it: the script against a real server, and its metrics and rules under promtool."""
import json
import os
import pathlib
import re
import subprocess
import sys
import time

import pytest

import page
from cluster import BINARY, Cluster
from prometheus import find_prometheus

ROOT = pathlib.Path(__file__).resolve().parents[2]
SCRIPT, RULES = ROOT / "examples/expiry/expiry_metrics.py", ROOT / "examples/expiry/expiry_alerts.yml"
REGION = "us-east-1"
END_OF_JANUARY = 2211580800  # 2040-01-31T00:00:00Z


def promtool(*arguments, text=""):
    done = subprocess.run([find_prometheus("promtool"), *arguments], input=text, text=True, capture_output=True, timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr


def user_environment(cluster, name, action):
    iam = cluster.client(REGION, service="iam")
    iam.create_user(UserName=name)
    policy = {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": action, "Resource": "*"}]}
    iam.put_user_policy(UserName=name, PolicyName="only", PolicyDocument=json.dumps(policy))
    key = iam.create_access_key(UserName=name)["AccessKey"]
    return {**cluster.environment(), "AWS_ACCESS_KEY_ID": key["AccessKeyId"], "AWS_SECRET_ACCESS_KEY": key["SecretAccessKey"],
            "PATH": f"{cluster.folder}/bin:{os.environ['PATH']}", "TZ": "EAST-9"}


@pytest.fixture(scope="module")
def cluster():
    with Cluster([REGION]) as cluster:
        (cluster.folder / "bin").mkdir(exist_ok=True)
        (cluster.folder / "bin" / "redoubt").symlink_to(BINARY)
        yield cluster.start()


@pytest.fixture(scope="module")
def lister(cluster):
    """The environment of a user who may only list secrets, in another time zone than UTC."""
    return user_environment(cluster, "lister", "secretsmanager:ListSecrets")


def create(cluster, tags, key="expires"):
    client = cluster.client(REGION)
    for name, value in tags.items():
        client.create_secret(Name=name, SecretString="s1", Tags=[{"Key": key, "Value": value}])


def run(environment, *arguments, status=0):
    done = subprocess.run([sys.executable, SCRIPT, *arguments], env=environment, text=True, capture_output=True, timeout=120, umask=0o077)
    assert (done.returncode, done.stdout) == (status, "") and "Traceback" not in done.stderr, done.stderr
    return done.stderr


def samples(file, metric):
    """Returns the metric's values by secret, after promtool has accepted the file."""
    promtool("check", "metrics", text=file.read_text())
    return {name: int(value) for name, value in re.findall(rf'(?m)^secret_expiry_{metric}{{.*,secret="(.*)"}} (\S+)$', file.read_text())}


def test_the_page(cluster, tmp_path):
    """cron gives its command a shell, and no variable but PATH."""
    section = (ROOT / "docs/monitoring.md").read_text().split("\n## Secrets that expire\n")[1].split("\n## ")[0]
    commands, (cron_line,) = page.blocks(section)
    cluster.client(REGION).create_secret(Name="app/db", SecretString="s1")
    page.put_aws_cli(tmp_path)
    path = f"{tmp_path}/bin:{cluster.folder}/bin:/usr/bin:/bin"
    subprocess.run(["sh", "-ec", "\n".join(commands)], env=cluster.environment() | {"PATH": path}, cwd=tmp_path, check=True, timeout=120)
    job = cron_line.removeprefix("0 * * * * root ")
    for there, here in (("/etc", tmp_path), ("/usr/share/doc/redoubt", ROOT), ("/var/lib/prometheus/node-exporter", tmp_path)):
        job = job.replace(f" {there}/", f" {here}/")
    done = subprocess.run(["sh", "-c", job], env={"PATH": path}, text=True, capture_output=True, timeout=120, umask=0o077)
    assert (done.returncode, done.stdout) == (0, "") and "Traceback" not in done.stderr, done.stderr
    assert f" python3 {SCRIPT} " in job
    assert samples(tmp_path / "secrets.prom", "timestamp_seconds")["app/db"] == END_OF_JANUARY


def test_dates_and_bad_dates(cluster, lister, tmp_path):
    good = {"dates/day": "2040-01-31", "dates/utc": "2040-01-31T00:00:00Z", "dates/zone": "2040-01-31T02:00:00+02:00"}
    bad = {"dates/empty": "", "dates/word": "bientôt", "dates/february": "2040-02-30", "dates/no-zone": "2040-01-31T00:00:00", "dates/us": "1/2/40"}
    create(cluster, {**good, **bad, "dates/deleted": "2040-01-31"})
    create(cluster, {"dates/other-tag": "2040-01-31"}, key="expires-not")
    cluster.client(REGION).create_secret(Name="dates/untagged")
    cluster.client(REGION).delete_secret(SecretId="dates/deleted")
    said = run(lister, file := tmp_path / "secrets.prom", "dates/")
    assert samples(file, "timestamp_seconds") == dict.fromkeys(good, END_OF_JANUARY)
    assert samples(file, "invalid") == dict.fromkeys(bad, 1)
    assert len(said.splitlines()) == len(bad) and "The tag expires of dates/february is '2040-02-30', which is no date." in said


def test_many_pages_and_odd_names(cluster, lister, tmp_path):
    names = [f"many/{i}" for i in range(250)] + ["many//_+=.@-", "many/" + "x" * 507]
    create(cluster, dict.fromkeys(names, "2040-01-31"))
    run(lister, file := tmp_path / 'a "b" \\ ü\n.prom', "many/")
    assert samples(file, "timestamp_seconds") == dict.fromkeys(names, END_OF_JANUARY)
    assert r'{file="a \"b\" \\ ü\n.prom"}' in file.read_text()


def test_the_file_is_replaced_whole_or_not_at_all(cluster, lister, nowhere, tmp_path):
    file = tmp_path / "secrets.prom"
    file.write_text("former")
    refused = user_environment(cluster, "reader", "secretsmanager:GetSecretValue")
    assert "ListSecrets" in run(refused, file, status=1)
    assert "was not replaced" in run(lister, file, "--endpoint", nowhere, "--timeout", "1s", status=1)
    assert "'redoubt'" in run({**lister, "PATH": str(tmp_path)}, file, status=1)
    assert "No such file" in run(lister, tmp_path / "missing" / "secrets.prom", status=1)
    assert "must end in .prom" in run(lister, tmp_path / "secrets.txt", status=2)
    (folder := tmp_path / "folder.prom").mkdir()
    assert "Is a directory" in run(lister, folder, status=1)
    assert file.read_text() == "former"
    with file.open() as scrape:
        run(lister, file, "none/")
        assert scrape.read() == "former"
    assert samples(file, "timestamp_seconds") == {} and abs(int(file.read_text().split()[-1]) - time.time()) < 120
    assert file.stat().st_mode & 0o777 == 0o644 and set(tmp_path.iterdir()) == {file, folder}


def test_the_alerts(cluster, lister, tmp_path):
    """promtool's clock begins in 1970. The series are those that the script has written, with the time of its only run set to 0."""
    create(cluster, {"alerts/past": "1969-12-31", "alerts/soon": "1970-01-15T01:00:00Z", "alerts/later": "2040-01-31", "alerts/bad": "never"})
    run(lister, file := tmp_path / "secrets.prom", "alerts/")
    written = [line.split() for line in file.read_text().splitlines() if not line.startswith("#")]
    series = [{"series": name, "values": f"{0 if 'last_success' in name else value}+0x240"} for name, value in written]

    def firing(minute, alert, *selectors):
        return {"expr": f'sum by (secret, file) (ALERTS{{alertname="{alert}",alertstate="firing"}})', "eval_time": f"{minute}m",
                "exp_samples": [{"labels": selector, "value": 1} for selector in selectors]}
    past, soon, bad = (f'{{file="secrets.prom",secret="alerts/{name}"}}' for name in ("past", "soon", "bad"))
    stopped = [firing(60, "SecretExpiring", past), firing(61, "SecretExpiring", past, soon), firing(1, "SecretExpiryInvalid", bad),
               firing(195, "SecretExpiryUnchecked"), firing(196, "SecretExpiryUnchecked", '{file="secrets.prom"}')]
    never_ran = [firing(14, "SecretExpiryUnchecked"), firing(15, "SecretExpiryUnchecked", "{}")]
    tests = [{"interval": "1m", "input_series": given, "promql_expr_test": expected} for given, expected in ((series, stopped), ([], never_ran))]
    (tmp_path / "tests.yml").write_text(json.dumps({"rule_files": [str(RULES)], "evaluation_interval": "1m", "tests": tests}))
    promtool("check", "rules", "--lint=all", "--lint-fatal", RULES)
    promtool("test", "rules", tmp_path / "tests.yml")


def test_a_user_who_may_only_browse(cluster, tmp_path):
    """`redoubt secret list` then uses BrowseSecrets. Without tags in its rows, the script would succeed and watch nothing."""
    create(cluster, {"browsed/db": "2040-01-31"})
    run(user_environment(cluster, "browser", "redoubt:BrowseSecrets"), file := tmp_path / "secrets.prom", "browsed/")
    assert samples(file, "timestamp_seconds") == {"browsed/db": END_OF_JANUARY}
