"""Waits until real regions have no background work left, as the verb `wait` does in test mode.

Each region's leader reports its pending work (api/status/pending_work.h): replicas, failover groups, copies, multi-Region keys, the first contact
with each peer, and rotations. The regions' copies of the identities are compared here."""
import http.client
import json
import pathlib
import socket
from typing import Any

Sockets = dict[str, list[pathlib.Path]]  # each region, and the admin sockets of its running nodes


def post(path: pathlib.Path, route: str, members: dict[str, Any], timeout: float = 5) -> tuple[int, Any]:
    connection = http.client.HTTPConnection("localhost")
    connection.sock = socket.socket(socket.AF_UNIX)
    try:
        connection.sock.settimeout(timeout)
        connection.sock.connect(str(path))
        connection.request("POST", route, json.dumps(members))
        answer = connection.getresponse()
        return answer.status, json.load(answer)
    finally:
        connection.close()


def ask_leader(sockets: list[pathlib.Path], question: str, stopped: str) -> dict[str, Any] | None:
    for path in sockets:
        try:
            status, report = post(path, "/v1/dev/replication", {"how": question, "stopped": stopped, "ignored": stopped})
        except (OSError, http.client.HTTPException):
            continue
        assert status in (200, 503, 504), report
        if report.get("leads"):
            return report
    return None


def find_pending(regions: Sockets) -> list[str]:
    """Returns a sentence for each region that has work left. The work for a region without running nodes does not count."""
    stopped = ",".join(region for region, sockets in regions.items() if not sockets)
    pending, identities = [], {}
    for region, sockets in regions.items():
        for question in ("sync", "rotations") if sockets else ():
            report = ask_leader(sockets, question, stopped)
            if report is None or report["pending"] > 0:
                pending.append(report["reason"] if report else f"{region} has no leader")
                break
            if not report.get("witness"):
                identities[region] = [report.get(member) for member in ("home", "epoch", "revision", "deactivations")]
    for region, copy in identities.items():
        home = copy[0]
        if (home is None and not stopped) or copy != identities.get(home, copy):
            pending.append(f"{region} does not have the current identities")
    # A region that has not heard of a move agrees with the former home.
    if len({copy[1] for copy in identities.values() if copy[0] is not None}) > 1:
        pending.append("a move of the identities' home has not reached every region")
    return pending
