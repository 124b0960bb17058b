"""The chart with regions of one node, and with a lost region."""
import json
import os
import re
import signal
import time

from chart_site import EAST, PAGE, SECTIONS, SPACE, WEST, put, wait_serving
from chart_site import find_programs, start_site  # noqa: F401
from chart_tools import NAMES, VALUES, builds, one_at_a_time, pods, regions, start_reading, step, wait_rolled_out
from chart_tools import choose_tool  # noqa: F401
from cluster import eventually
from kubernetes import REPOSITORY, SECONDS

BROKEN = {"repository": REPOSITORY, "tag": "missing", "pullPolicy": "Never"}


def test_regions_of_one_node_take_turns(site, programs, tool):
    def wait_stalled():
        eventually(lambda: f"until {WEST}-0 is ready" in site.enter(f"kubectl logs {EAST}-0 -c label")[0], SECONDS, 0.5, "the wait")
    tool.change(**VALUES, regions=regions(1, 1, 1), protect=True)
    application, good = start_reading(site, programs), tool.mark()
    with step("upgrade", application):
        tool.change(podAnnotations={"build": "a"})
    with step("a release that does not start", application):
        tool.time_out(image=BROKEN)
        wait_stalled()
        time.sleep(45)  # longer than a pod has to stop by default
        assert sum("deletionTimestamp" in pod["metadata"] for pod in pods(site)) == 2
        put(site, "s1")  # the other two regions take writes
        tool.roll_back(good)
    assert builds(site) == {None}

    # The waiting pod's advice ends the wait.
    tool.time_out(image=BROKEN)
    wait_stalled()
    former = site.pod(f"{EAST}-0").id
    site.type(re.findall("kubectl label .*", site.type(f"kubectl logs {EAST}-0 -c label"))[-1])
    eventually(lambda: former not in {pod["metadata"]["uid"] for pod in pods(site)}, 60, 0.5, "the pod's end")

    # So does restartDegraded, for the last pod.
    site.run(*tool.words("upgrade", restartDegraded=True), "--no-hooks")
    eventually(lambda: not any("deletionTimestamp" in pod["metadata"] or pod["status"]["phase"] == "Running" for pod in pods(site)),
               SECONDS, 1, "the last pod's end")
    tool.roll_back(good)
    wait_serving(site, 3)


def test_two_sites_take_turns_with_a_witness_and_without_prefer_current(site, tool):
    *sites, third = regions(1, 1, 1)
    tool.change(**VALUES, regions=[*sites, third | {"witness": True}], protect=True, endpoint={"preferCurrent": False})
    with one_at_a_time(site):
        tool.change(podAnnotations={"build": "a"})
    assert builds(site) == {"a"}

    # The manual's command shows why a hook has failed.
    site.run(*tool.words("upgrade", apply={"settings": {"node.missing": 1}}), "--timeout=30s", fails=True)
    assert "node.missing" in site.type(re.search("`(kubectl logs -l redoubt/job=finish.*?)`", PAGE)[1])


def test_a_lost_region_is_replaced(site, programs, tool):
    tool.change(**VALUES, regions=regions(3, 1, 1), protect=True)
    application, before = start_reading(site, programs), tool.mark()
    retire, delete, _ = re.findall(r"(?m)^    \$ (.*)", SECTIONS["Replace a lost region"])
    assert "is not lost" in site.enter(retire)[0]
    lost = f"--selector=app.kubernetes.io/component={NAMES[0]}"
    site.type(f"kubectl delete pvc {lost} --wait=false && kubectl delete pod {lost}")
    site.wait_log(f"{EAST}-0", "redoubt region retire")
    put(site, "s2")
    assert "redoubt region retire" in site.enter(f"kubectl exec redoubt-us-west-2-0 -- redoubt invite {NAMES[0]}=new --replace")[0]
    generation = int(eventually(lambda: re.search(r"generation: (\d+)", site.enter(retire)[0]), SECONDS, 1, "the generation")[1])
    first, *others = regions(3, 1, 1)
    assert "first delete the StatefulSet" in site.run(*tool.words("upgrade", regions=[first | {"generation": generation}, *others]), fails=True)
    site.type(delete)
    tool.change()
    application.goes_on("s2")

    def status():
        return json.loads(site.enter(f"kubectl exec {EAST}-0 -- redoubt status --json 2>/dev/null")[0])
    eventually(lambda: status()["problems"] == [], SECONDS, 1, "a status without problems")

    # A rollback to the lost site's generation stops one pod, and the next upgrade repairs that.
    site.run(tool.program, "rollback", "redoubt", before[0], f"--namespace={SPACE}", "--no-hooks")
    site.wait_log(f"{EAST}-2", "Set the region's generation again")
    tool.change()
    wait_rolled_out(site)
    eventually(lambda: status()["problems"] == [], SECONDS, 1, "a status without problems")
    site.type("kubectl scale statefulset redoubt-us-west-2 --replicas=0")
    wait_serving(site, 4)
    put(site, "s3")
    application.goes_on("s3")


def test_a_deleted_pod_whose_server_hangs_is_replaced(site, tool):
    """The kubelet would wait for the whole grace period, even after a forced deletion."""
    tool.change(**VALUES, regions=regions(1, 1))
    former = site.pod(f"{EAST}-0").id
    server, = site.cluster.find_processes(f"^/usr/bin/redoubt server --config=/etc/redoubt/{EAST}-0.conf")
    os.kill(server, signal.SIGSTOP)
    site.type(f"kubectl delete pod {EAST}-0 --wait=false")
    time.sleep(15)  # the server still has time to stop by itself
    assert site.pod(f"{EAST}-0").id == former
    eventually(lambda: site.enter(f"kubectl get pod {EAST}-0 -o jsonpath={{.metadata.uid}}; echo")[0] != former, SECONDS, 1, "a new pod")
    wait_serving(site, 2)
