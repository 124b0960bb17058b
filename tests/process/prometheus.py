"""Debian's Prometheus, unpacked and on loopback, with the files of packaging/monitoring. Its durations are shortened, and nothing else."""
import contextlib
import json
import pathlib
import re
import subprocess
import threading
import time
import urllib.error
import urllib.parse
import urllib.request

from cluster import START_SECONDS, eventually, free_base_port, release_ports
from machine import lacks
from programs import find_sources

SHIPPED = pathlib.Path(__file__).resolve().parents[2] / "packaging" / "monitoring"
FASTER, LONGEST = 15, 8  # a duration is divided by the first, and is then at most so many seconds
UNITS = {"s": 1, "m": 60, "h": 3600}


def find_prometheus(name):
    """`prometheus` or `promtool`. The package of conda-forge lacks the latter."""
    try:
        return find_sources(f"usr/bin/{name}", "prometheus")
    except LookupError as error:
        return lacks(f"Prometheus: {error}")


def shorten(text):
    """Intervals, `for`, ranges, and thresholds that are written as N * 60."""
    def short(seconds):
        return min(seconds // FASTER, LONGEST)
    text = re.sub(r"(for: |interval: |\[)(\d+)([smh])\b", lambda m: f"{m[1]}{short(int(m[2]) * UNITS[m[3]])}s", text)
    return re.sub(r"\b(\d+) \* 60\b", lambda m: str(short(int(m[1]) * 60)), text)


class Prometheus:
    """It scrapes what watch() names, in place of the example's targets."""

    def __init__(self, folder):
        self.folder, self.jobs, self.lock = folder, {}, threading.Lock()
        program = find_prometheus("prometheus")
        config, n = re.subn(r"(?s)static_configs:.*", "file_sd_configs: [{files: [targets.json], refresh_interval: 15s}]\n",
                            (SHIPPED / "prometheus.yml").read_text())
        assert n == 1
        (folder / "prometheus.yml").write_text(shorten(config))
        # The nodes share the disk of this machine, which may have less than a tenth left. A unit test of the rules covers that threshold.
        rules, n = re.subn(r"redoubt_disk_size_bytes / 10\b", "0", (SHIPPED / "alerts.yml").read_text())
        assert n == 1
        (folder / "alerts.yml").write_text(shorten(rules))
        (folder / "targets.json").write_text("[]")
        self.port, self.began = free_base_port(1), time.time()
        # At the usual priority, a busy machine can delay the rules for longer than their shortened ranges, and an alert never fires.
        command = ["nice", "-n", "-15", "setpriv", "--pdeathsig", "KILL", program, "--config.file=prometheus.yml", "--storage.tsdb.path=data"]
        with open(folder / "log", "wb") as log:
            self.process = subprocess.Popen([*command, f"--web.listen-address=127.0.0.1:{self.port}"], cwd=folder, stdout=log, stderr=log)

    def __enter__(self):
        def answers():
            assert self.process.poll() is None, (self.folder / "log").read_text()
            try:
                return self.ask("rules")["groups"]
            except OSError:
                return None
        eventually(answers, START_SECONDS, 0.1, "Prometheus")
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.process.wait()
        release_ports(self.port)

    def watch(self, job, instances):
        with self.lock:
            self.jobs[job] = instances
            new = self.folder / "targets.new"
            new.write_text(json.dumps([{"targets": targets, "labels": {"job": name}} for name, targets in self.jobs.items()]))
            new.replace(self.folder / "targets.json")

    def ask(self, path, **members):
        try:
            with urllib.request.urlopen(f"http://127.0.0.1:{self.port}/api/v1/{path}?{urllib.parse.urlencode(members)}", timeout=30) as answer:
                return json.load(answer)["data"]
        except urllib.error.HTTPError as error:
            if error.code == 503:  # it is starting
                raise
            raise AssertionError(f"{members}: {error.read().decode()}") from error

    def now(self, query):
        return self.ask("query", query=query)["result"]

    def ever(self, query):
        """The series that the query has had since the start, by the second."""
        return self.ask("query_range", query=query, start=self.began, end=time.time(), step=1)["result"]

    def firing(self, job):
        """With their labels and annotations. `job` "": those that have none."""
        return [alert for alert in self.ask("alerts")["alerts"] if alert["state"] == "firing" and alert["labels"].get("job", "") == job]


@contextlib.contextmanager
def alertmanager(folder):
    """Runs Debian's Alertmanager with the shipped example, and yields the URL of its alerts."""
    try:
        program = find_sources("usr/bin/prometheus-alertmanager", "prometheus-alertmanager")
    except LookupError as error:
        lacks(f"Alertmanager: {error}")
    port = free_base_port(1)
    # The program finds its templates only in /usr/share, so it gets a mount namespace with the unpacked folder there.
    with_templates = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /usr/share && exec "$@"', program.parents[1] / "share"]
    command = [*with_templates, program, f"--config.file={SHIPPED / 'alertmanager.yml'}", f"--storage.path={folder}",
               f"--web.listen-address=127.0.0.1:{port}"]
    with open(folder / "log", "wb") as log, subprocess.Popen([*command, "--cluster.listen-address="], stdout=log, stderr=log) as process:
        def is_ready():
            assert process.poll() is None, (folder / "log").read_text()
            with contextlib.suppress(OSError), urllib.request.urlopen(f"http://127.0.0.1:{port}/-/ready", timeout=30):
                return True
        try:
            eventually(is_ready, START_SECONDS, 0.1, "Alertmanager")
            yield f"http://127.0.0.1:{port}/api/v2/alerts"
        finally:
            process.kill()
            release_ports(port)
