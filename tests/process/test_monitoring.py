"""packaging/monitoring and docs/monitoring.md are true. promtool holds the rules to their shipped durations and thresholds. A real Prometheus
scrapes real regions: each alert fires under a fault and is resolved after it (alert_faults.py), healthy regions raise none, and every query of the
dashboard has data."""
import concurrent.futures
import json
import math
import re
import subprocess
import time
import types
import urllib.request

import pytest

import backups
import groups
import page
from alert_faults import EAST, PATIENCE, STORIES, WEST, Watch, transfer
from cluster import BINARY, Cluster, eventually, wait_in_sync
from prometheus import LONGEST, SHIPPED, Prometheus, alertmanager, find_prometheus

DOCS = SHIPPED.parents[1] / "docs"
PAGE = (DOCS / "monitoring.md").read_text()
REFERENCE = (DOCS / "reference/monitoring.md").read_text()
RULES = (SHIPPED / "alerts.yml").read_text()
ALERTS = dict(re.findall(r"(?s)- alert: (\w+)\n(.*?)(?=\n\n|\Z)", RULES))  # name: the rest of its rule
DASHBOARD = json.loads((SHIPPED / "dashboard.json").read_text())
QUERIES = [(panel["title"], target["expr"], target["legendFormat"]) for panel in DASHBOARD["panels"] for target in panel.get("targets", [])]


def promtool(*arguments):
    done = subprocess.run([find_prometheus("promtool"), *arguments], text=True, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=300)
    assert done.returncode == 0, done.stdout
    return done.stdout


# ---- The files ----

def test_promtool_takes_the_files():
    assert f"SUCCESS: {len(ALERTS) + 1} rules found" in promtool("check", "config", "--lint=all", "--lint-fatal", SHIPPED / "prometheus.yml")


def test_the_page_lists_each_alert_as_it_is():
    def row(name, rule):
        assert re.search(r"summary: \S.*\.\n +description: \S.*\.$", rule), name
        return name, re.search(r"severity: (warning|critical)\n", rule)[1], "".join(re.findall(r"\bfor: (\w+)", rule))
    assert re.findall(r"(?m)^\| `(Redoubt\w+)` \| (\w+) \| ?(\w*) \|", REFERENCE) == [row(*alert) for alert in ALERTS.items()]


def test_each_alert_links_to_its_cure():
    for name, rule in ALERTS.items():
        file, anchor = re.search(r"runbook: docs/(\S+\.md)#(\S+)\n", rule).groups()
        headings = re.findall(r"(?m)^#+ (.*)", (DOCS / file).read_text())
        assert anchor in {re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-") for heading in headings}, name


def test_every_metric_exists():
    known = set()
    for name, kind in re.findall(r"(?m)^\| `(\w+)` \| (\w+) \|", (DOCS / "metrics.md").read_text()):
        known |= {name + "_bucket"} if kind == "histogram" else {name}
    named = set(re.findall(r"\b(?:redoubt|process)_\w+", RULES + json.dumps(DASHBOARD) + PAGE + REFERENCE))
    assert len(named) > 40 and named <= known


def test_panels_have_places_of_their_own():
    panels = DASHBOARD["panels"]
    cells = [(at["x"] + x, at["y"] + y) for at in (panel["gridPos"] for panel in panels) for x in range(at["w"]) for y in range(at["h"])]
    assert len(set(cells)) == len(cells) and max(x for x, _ in cells) < 24
    assert len({panel["id"] for panel in panels}) == len(panels)
    assert {panel["datasource"]["uid"] for panel in panels if panel["type"] != "row"} == {"${datasource}"}


# ---- The shipped durations and thresholds, on made-up series with a sample a minute ----

BEGIN, END, LAST = 10, 80, 115  # the minutes of the fault, and of the last sample
DAY = 86400


def steps(good, bad):
    """A gauge. Each is a number, None for no sample, or a function of the time in seconds."""
    def sample(minute):
        value = bad if BEGIN <= minute < END else good
        return "stale" if value is None else str(value(minute * 60) if callable(value) else value)
    return " ".join(map(sample, range(LAST + 1)))


def rises(good, bad):
    """A counter, by so much a minute."""
    return " ".join(str(good * minute + (bad - good) * min(max(minute - BEGIN + 1, 0), END - BEGIN)) for minute in range(LAST + 1))


def always(value):
    return steps(value, value)


def ago(seconds):
    return lambda now: now - seconds


PEER = '{region="west"}'
GROUP = '{group="apps"}'
BACKUPS = {"backup_interval_seconds": always(DAY), "backup_verify_interval_seconds": always(7 * DAY)}
# Alert: minutes from the fault to the alert, minutes from the fault's end to the alert's, series. Good values are just inside the threshold.
TIMES = {
    "NodeDown": (2, 0, {"up": steps(1, 0), "node_info": steps(1, None)}),
    "NodeNotReady": (5, 0, {"node_ready": steps(1, 0)}),
    "NodeStuck": (1, 0, {"node_stuck": steps(0, 1)}),
    "ClockOff": (2, 0, {"node_clock_offset_seconds": steps(-299, -300)}),
    "NodeSealed": (2, 0, {"node_sealed": steps(0, 1)}),
    "NodeOutdated": (5, 0, {"node_outdated": steps(0, 1)}),
    "RegionDown": (1, 0, {"node_ready": steps(1, 0)}),
    "QuorumAtRisk": (11, 0, {"raft_voters": always(5), "raft_live_voters": steps(4, 3)}),
    "LeaderFlapping": (5, 9, {"raft_leader_changes_total": rises(0, 1)}),
    "RequestsFailing": (6, 0, {"requests_total": rises(100, 100), "requests_unserved_total": rises(4, 6)}),
    "LevelBehind": (60, 1, {"node_feature_level": always(7), "node_supported_feature_level": steps(7, 8)}),
    "DiskLow": (5, 0, {"disk_reserve_bytes": always(100), "disk_free_bytes": steps(300, 299)}),
    "DiskFull": (1, 0, {"disk_full": steps(0, 1)}),
    "DiskSlow": (5, 0, {"store_slow": steps(0, 1)}),
    "StoreDamaged": (0, 0, {"store_damaged": steps(0, 1)}),
    "StoreErrors": (0, 0, {"store_background_errors": steps(0, 1)}),
    "CertificateExpiring": (5, 0, {"certificate_expiry_timestamp_seconds": steps(ago(-14 * DAY), ago(1 - 14 * DAY))}),
    "CertificateAlmostExpired": (5, 0, {"certificate_expiry_timestamp_seconds": steps(ago(-2 * DAY), ago(1 - 2 * DAY))}),
    "CertificateRefused": (5, 0, {"certificate_refused": steps(0, 1)}),
    "CertificateUnfit": (5, 0, {"api_certificate_unfit": steps(0, 1)}),
    "PublicUrlFailing": (2, 0, {"public_url_failing": steps(0, 1)}),
    "NodeUnreached": (5, 0, {"public_url_unreached": steps(0, 1)}),
    "RenewalFailing": (60, 0, {"certificate_renewal_failing": steps(0, 1)}),
    "AuthorityEnding": (5, 0, {'certificate_expiry_timestamp_seconds{certificate="authority"}': steps(ago(-365 * DAY), ago(1 - 365 * DAY))}),
    "RekeyUnfinished": (60, 0, {"rekey_unfinished": steps(0, 1)}),
    "KeysExposed": (60, 1, {"exposed_items": steps(0, 1)}),
    "SettingRefused": (5, 0, {"settings_refused": steps(0, 1)}),
    "DataAtRisk": (60, 1, {"secrets_at_risk": steps(0, 1), "kms_keys_at_risk": always(0)}),
    "BackupTargetUnusable": (30, 0, {"backup_target_unusable": steps(0, 1)}),
    "ReloadRefused": (5, 0, {"reload_refused": steps(0, 1)}),
    "PeerUnreachable": (5, 1, {"replication_outage" + PEER: steps(0, 1)}),
    "ReplicationLag": (5, 1, {"replication_lag_seconds" + PEER: steps(300, 301)}),
    "ReplicationFailed": (5, 1, {"replication_failed_links" + PEER: steps(0, 1)}),
    "ReplicasDiffer": (5, 1, {"comparison_open" + PEER: steps(0, 1)}),
    "ReplicationPaused": (60, 1, {"replication_paused" + PEER: steps(0, 1)}),
    "ReplicationWithoutPeer": (15, 1, {"replication_entries_without_peer": steps(0, 1)}),
    "ReplicasUnconfirmed": (30, 1, {"replication_unconfirmed" + PEER: steps(0, 1)}),
    "PromotedElsewhere": (5, 1, {"secrets_promoted_elsewhere": steps(0, 1)}),
    "DuplicatePrimaries": (5, 1, {"secrets_duplicate_primaries" + PEER: steps(0, 1)}),
    "SecretsLocked": (5, 1, {"secrets_locked": steps(0, 1)}),
    "KeysLocked": (5, 1, {"keys_locked": steps(0, 1)}),
    "AccountCopiesFailed": (5, 1, {"account_copies_failed": steps(0, 1)}),
    "IdentitiesUnwritable": (2, 0, {"identity_writable": steps(1, 0)}),
    "IdentityChangesLost": (0, 0, {"identity_lost_changes": steps(0, 1)}),
    "IdentitiesStale": (5, 0, {"identity_home": always(0), "identity_copy_age_seconds": steps(300, 301)}),
    "KeyExchangeFailing": (5, 1, {"key_exchange_failing_seconds" + PEER: steps(0, 1)}),
    "CloudRegionStale": (10, 0, {"cloud_last_seen_timestamp_seconds" + PEER: steps(ago(1800), ago(1801))}),
    "CloudSecretsUnreadable": (5, 1, {"cloud_unreadable_secrets" + PEER: steps(0, 1)}),
    "GroupWithoutPrimary": (2, 1, {"failover_group_without_primary" + GROUP: steps(0, 1)}),
    "GroupWithoutMajority": (1, 1, {"failover_group_without_majority" + GROUP: steps(0, 1)}),
    "GroupMajorityAtRisk": (11, 0, {"failover_group_spare_members" + GROUP: steps(1, 0), "failover_group_without_majority" + GROUP: always(0),
                                    "failover_group_absent_members" + GROUP: steps(0, 1), "failover_group_recovering_members" + GROUP: always(0)}),
    "GroupFailedOver": (0, 14, {'failover_group_takeovers_total{cause="automatic"}': rises(0, 1)}),
    "GroupMemberRecovering": (5, 1, {"failover_group_recovering_members" + GROUP: steps(0, 1)}),
    "GroupPrimariesDisagree": (1, 0, {"failover_group_primary" + GROUP: steps(0, 1)}),
    "GroupMemberAbsent": (5, 1, {"failover_group_absent_members" + GROUP: steps(0, 1)}),
    "GroupMemberJoining": (60, 1, {"failover_group_joining_members" + GROUP: steps(0, 1)}),
    "GroupLag": (5, 1, {"failover_group_lag_seconds" + GROUP: steps(300, 301)}),
    "GroupSecretsFailed": (5, 1, {"failover_group_failed_secrets" + GROUP: steps(0, 1)}),
    "GroupConflicts": (5, 1, {"failover_group_conflicts" + GROUP: steps(0, 1)}),
    "AuditSinkFailing": (5, 1, {"audit_sink_failures_total": rises(0, 1)}),
    "AuditRecordsLost": (0, 14, {"audit_sink_missed_records_total": rises(0, 1)}),
    "AuditRefusingRequests": (0, 4, {"audit_unrecorded_requests_total": rises(0, 1)}),
    "RotationsOverdue": (15, 1, {"rotations_overdue": steps(0, 1)}),
    "RotationsFailing": (3, 26, {'rotation_events_total{event="RotationFailed"}': rises(0, 1)}),
    "RotationsStuck": (30, 1, {"rotations_failing": steps(0, 1)}),
    "BackupDamaged": (5, 1, {"backup_damaged": steps(0, 1)}),
    "BackupFailing": (30, 1, {"backup_failing": steps(0, 1)}),
    "BackupLogBehind": (10, 0, {**BACKUPS, "backup_log_lag_seconds": steps(60, 61)}),
    "BackupOverdue": (60, 0, {**BACKUPS, "backup_last_success_timestamp_seconds": steps(ago(2 * DAY), ago(2 * DAY + 1))}),
    "BackupUnproven": (60, 0, {**BACKUPS, "backup_last_proof_timestamp_seconds": steps(ago(14 * DAY), ago(14 * DAY + 1))}),
}


def node(job, series, instance="a"):
    """The series of a node of the region "east", which is up and ready unless they say otherwise."""
    for name, values in {"up": always(1), "node_info": always(1), "node_ready": always(1), **series}.items():
        name, _, labels = name.replace("node_info", 'node_info{region="east"}').rstrip("}").partition("{")
        yield {"series": f'{"" if name == "up" else "redoubt_"}{name}{{job="{job}",instance="{instance}",{labels}}}', "values": values}


def fires(alert, selector, first, last):
    """From the one minute to the other without a break, and neither before nor after."""
    alerts = f'ALERTS{{alertname="Redoubt{alert}",alertstate="firing",{selector}}}'
    for function, value in (("min", first * 60), ("max", last * 60), ("count", last - first + 1)):
        yield {"expr": f"sum({function}_over_time(timestamp({alerts})[3h:1m]))", "eval_time": f"{LAST}m",
               "exp_samples": [{"labels": "{}", "value": value}]}


def test_durations_and_thresholds(tmp_path):
    assert {"Redoubt" + name for name in [*TIMES, "NoMetrics"]} == set(ALERTS)
    series, checks = [], []
    for alert, (begins, ends, faults) in TIMES.items():
        series += node(alert, faults)
        checks += fires(alert, f'job="{alert}",region="east"', BEGIN + begins, END + ends - 1)
    series += node("GroupPrimariesDisagree", {"failover_group_primary" + GROUP: always(1)}, instance="b")
    series.append({"series": 'redoubt_node_info{job="DataAtRisk",instance="b",region="west"}', "values": always(1)})
    # The leader dies during a fault, and for a minute nobody reports it: the alert stays.
    lag = "replication_lag_seconds" + PEER
    series += node("election", {lag: "0x9 999x29 stale", "up": "1x39 0x75", "node_info": "1x39 stale"})
    series += node("election", {lag: "_x41 999x38 0x35"}, instance="b")
    checks += fires("ReplicationLag", 'job="election",peer="west"', BEGIN + 5, END)
    # A leader that cannot reach the target reports nothing.
    series += node("silent", {**BACKUPS, "backup_last_success_timestamp_seconds": steps(ago(0), None)})
    checks += fires("BackupOverdue", 'job="silent"', BEGIN + 60, END - 1)
    # A large disk is low long before it reaches its reserve.
    series += node("tenth", {"disk_reserve_bytes": always(1), "disk_size_bytes": always(1000), "disk_free_bytes": steps(100, 99)})
    checks += fires("DiskLow", 'job="tenth"', BEGIN + 5, END - 1)
    # The targets vanish.
    gone = list(node("gone", {name: steps(1, None) for name in ("up", "node_info", "node_ready")}))
    missed = [*fires("RegionDown", 'region="east"', BEGIN + 1, BEGIN + 59), *fires("NoMetrics", "", BEGIN + 5, END - 1)]
    tests = [{"interval": "1m", "input_series": given, "promql_expr_test": expected} for given, expected in ((series, checks), (gone, missed))]
    (tmp_path / "tests.yml").write_text(json.dumps({"rule_files": [str(SHIPPED / "alerts.yml")], "evaluation_interval": "1m", "tests": tests}))
    promtool("test", "rules", tmp_path / "tests.yml")


# ---- A real Prometheus ----

def stay_healthy(watch, others):
    """Two regions of three nodes with clients, replicas and backups, one of them without proofs. Each hands its leadership over.
    Returns the alerts that ever fired."""
    with Cluster([EAST, WEST], nodes=3) as cluster:
        for region, settings in ((EAST, {}), (WEST, {"verify_interval": 0})):
            backups.configure(cluster, region, target=cluster.folder, **settings)
        for name in cluster.nodes_of():  # a busy machine causes no elections
            config = cluster.config(name)
            config.write_text(config.read_text().replace("[raft]\n", "[raft]\nelection_timeout_ms = 2000\n"))
        client = cluster.start().client(EAST, retries=5)
        client.create_secret(Name="app/db", SecretString="first", AddReplicaRegions=[{"Region": WEST}])
        wait_in_sync(client, "app/db", [WEST])
        eventually(lambda: cluster.metric(cluster.wait_leader(EAST), "redoubt_backup_last_proof_timestamp_seconds"), PATIENCE, 0.5, "a proof")
        watch.begin(cluster)
        for region in cluster.regions:
            leader = cluster.wait_leader(region)
            eventually(lambda: transfer(cluster, region) or cluster.wait_leader(region) != leader, PATIENCE, 1, "another leader")
        until = time.monotonic() + 3 * LONGEST  # longer than any range and `for` together
        while concurrent.futures.wait(others, 1).not_done or time.monotonic() < until:
            client.put_secret_value(SecretId="app/db", SecretString="next")
            client.get_secret_value(SecretId="app/db")
            time.sleep(0.5)
        watch.expect()
        # A new leader's replicas are unconfirmed for a moment. The metric can keep that for 15 seconds, which is longer than the shortened `for`.
        # The line above has checked that this alert does not stay.
        return watch.prometheus.ever(f'ALERTS{{job="{watch.job}",alertstate="firing",alertname!="RedoubtReplicasUnconfirmed"}}')


@pytest.fixture(scope="module")
def live(tmp_path_factory):
    """All stories have been played, side by side."""
    with Prometheus(tmp_path_factory.mktemp("prometheus")) as prometheus:
        watches = {name: Watch(prometheus, name) for name in ("", "healthy", *(story.__name__ for story in STORIES))}
        watches[""].expect("NoMetrics")
        with concurrent.futures.ThreadPoolExecutor(len(watches)) as pool:
            ends = {story.__name__: pool.submit(story, watches[story.__name__]) for story in STORIES}
            healthy = pool.submit(stay_healthy, watches["healthy"], list(ends.values()))
        watches[""].expect()
        yield types.SimpleNamespace(prometheus=prometheus, watches=watches, ends=ends, healthy=healthy)


@pytest.mark.parametrize("name", [story.__name__ for story in STORIES])
def test_a_fault_raises_its_alerts_and_no_others(live, name):
    live.ends[name].result()


def test_each_alert_has_fired_and_was_resolved(live):
    for end in live.ends.values():
        end.result()
    assert set().union(*(watch.resolved for watch in live.watches.values())) == set(ALERTS)
    assert "Evaluating rule failed" not in (live.prometheus.folder / "log").read_text()


def test_healthy_regions_raise_none(live):
    assert live.healthy.result() == []


def fill(query, **values):
    """As Grafana does with its variables."""
    return re.sub(r"\$([a-z_]+)", lambda found: {"__rate_interval": "5s", **values}[found[1]], query)


def choose(prometheus, **chosen):
    """The dashboard's variables: what is chosen, and else all that their queries offer."""
    values = {}
    for variable in DASHBOARD["templating"]["list"][1:]:
        selector, label = re.fullmatch(r"label_values\((.+), (\w+)\)", variable["query"]).groups()
        offered = {series["metric"][label] for series in prometheus.ever(fill(selector, **values))}
        assert chosen.get(variable["name"], min(offered)) in offered
        values[variable["name"]] = chosen.get(variable["name"]) or f"({'|'.join(offered)})"
    return values


def test_every_query_of_the_dashboard_has_data(live):
    everything, one_region = choose(live.prometheus), choose(live.prometheus, job="healthy", region=WEST)
    west = {instance for instance, name in live.watches["healthy"].nodes.items() if name.startswith(WEST)}
    assert len(QUERIES) > 40 and set(one_region["instance"].strip("()").split("|")) == west
    for title, query, legend in QUERIES:
        found = live.prometheus.ever(fill(query, **everything))
        assert any(math.isfinite(float(value)) for series in found for _, value in series["values"]), title
        assert set(re.findall(r"{{(\w+)}}", legend)) <= set(found[0]["metric"]), title
        for series in live.prometheus.ever(fill(query, **one_region)):
            assert series["metric"].get("region", WEST) == WEST and series["metric"].get("instance", min(west)) in west, title


LOST_SITE = "a_failover_group_loses_its_majority"  # the story that begins with a lost site


def test_the_top_row_with_a_lost_site(live):
    live.ends[LOST_SITE].result()
    moment, _ = live.watches[LOST_SITE].moments["lost"]
    variables = choose(live.prometheus, job=LOST_SITE)

    def panel(title):
        query = next(query for name, query, _ in QUERIES if name == title)
        found = live.prometheus.ask("query", query=fill(query, **variables), time=moment)["result"]
        return [(series["metric"], float(series["value"][1])) for series in found]
    assert [labels["region"] for labels, _ in panel("Primary") if labels["group"] == groups.GROUP] == [EAST]
    assert max(lag for labels, lag in panel("Replication lag") if labels["region"] == EAST) >= LONGEST
    assert [labels["region"] for labels, _ in panel("Last backup")] == [groups.EUROPE]


def test_a_lost_site_sends_one_notification(live, tmp_path):
    live.ends[LOST_SITE].result()
    _, firing = live.watches[LOST_SITE].moments["lost"]
    elsewhere = {"alertname": "RedoubtPeerUnreachable", "job": LOST_SITE, "region": EAST, "peer": WEST, "site": WEST}
    body = json.dumps([{"labels": labels} for labels in [*(alert["labels"] for alert in firing), elsewhere]]).encode()
    with alertmanager(tmp_path) as url:
        urllib.request.urlopen(urllib.request.Request(url, body, {"Content-Type": "application/json"}), timeout=30).close()

        def notified():
            with urllib.request.urlopen(url + "?inhibited=false", timeout=30) as answer:
                return {(alert["labels"]["alertname"], alert["labels"].get("site")) for alert in json.load(answer)}
        assert len(firing) >= 5
        expected = {("RedoubtRegionDown", groups.EUROPE), ("RedoubtPeerUnreachable", WEST)}
        eventually(lambda: notified() - {("RedoubtGroupFailedOver", None), ("RedoubtDataAtRisk", None)} == expected, 30, 0.2, "the inhibitions")


# ---- The page ----

def test_every_command_of_the_page():
    with Cluster([EAST]) as cluster:
        folder = cluster.node_folder(EAST)
        for name in ("bin", "prometheus"):
            (folder / name).mkdir()
        (folder / "bin" / "redoubt").symlink_to(BINARY)
        (folder / "bin" / "promtool").symlink_to(find_prometheus("promtool"))
        page.stand_in_for_sudo(folder, cluster.config(EAST))
        listener = cluster.metrics_endpoint(EAST).removeprefix("http://")
        places = {"127.0.0.1:7700": listener, "10.0.0.11:7700": listener, "/usr/share/redoubt/monitoring": SHIPPED,
                  "/etc/prometheus": folder / "prometheus"}

        def here(text):
            return re.sub("|".join(map(re.escape, places)), lambda found: str(places[found[0]]), text)

        def enter(command):
            output, _, status = shell.run(here(command) + '\nprintf "\\n%s\\n" $?').rpartition("\n")
            return output.strip(), status
        settings = next(block for block in page.blocks(PAGE) if block[0] == "[metrics]")
        config = cluster.config(EAST)
        config.write_text(config.read_text().replace(f"[metrics]\nlisten = {listener}", here("\n".join(settings))))
        assert "allow_plain" in config.read_text()
        cluster.start()
        shell = page.Shell(folder)
        try:
            assert page.follow(PAGE, enter, lambda text: page.without(here(text), (page.TIME, page.DURATION)), PATIENCE, ["status"]) == 5
        finally:
            shell.close()
