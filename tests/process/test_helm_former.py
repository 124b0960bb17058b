"""Releases that were installed with the chart of 0.3.0 or of e472c3b1."""
import json

import pytest

from chart_site import CHART, SPACE, wait_serving
from chart_site import find_programs, start_site  # noqa: F401
from chart_tools import VALUES, builds, one_at_a_time, regions
from chart_tools import choose_tool  # noqa: F401
from cluster import eventually
from kubernetes import REPOSITORY, SECONDS
from releases import OF_LEVEL_12, RELEASES, ROOT, release_binary


def unpack_chart(site, commit):
    (folder := site.folder / commit).mkdir(exist_ok=True)
    site.run("sh", "-c", f"git -c safe.directory='*' -C {ROOT} archive {commit}:packaging/helm/redoubt | tar -xC {folder}")
    return folder


def former_values(site):
    return {name: VALUES[name] for name in ("antiAffinity", "resources")} | {"image": {"repository": REPOSITORY, "tag": site.cluster.version}}


def check_a_late_hook(site):
    """Starts the Job's command a second time, after the Job has removed the last partition. It must wait for the last restart."""
    def sets():
        return site.cluster.get(SPACE, "statefulsets")["items"]
    job, = (job for job in site.cluster.get(SPACE, "jobs")["items"] if job["metadata"]["name"].startswith("redoubt-roll-"))
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "late"}, "spec": job["spec"]["template"]["spec"]}
    eventually(lambda: not any(row["spec"]["updateStrategy"]["rollingUpdate"].get("partition") for row in sets()), SECONDS, 0.2, "the last restart")
    site.run("kubectl", "create", "--filename=-", text=json.dumps(pod))
    site.run("kubectl", "wait", "pod/late", "--for=jsonpath={.status.phase}=Succeeded", f"--timeout={SECONDS}s")
    assert [(row["status"].get("updatedReplicas"), row["status"].get("readyReplicas")) for row in sets()] == [(1, 1)] * 3
    site.run("kubectl", "delete", "pod/late")


@pytest.mark.parametrize("tool, commit, verb", [("Helm 4", RELEASES["0.3.0"], "change"), ("Helm 3", RELEASES["0.3.0"], "interrupt"),
                                                ("Helm 4", OF_LEVEL_12, "interrupt")], indirect=["tool"])
def test_the_pods_of_a_former_chart_restart_in_turn(site, tool, commit, verb):
    tool.chart = unpack_chart(site, commit)
    tool.change(**former_values(site), regions=regions(1, 1, 1))
    tool.change()  # The hooks of e472c3b1 now own the field of the partition.
    tool.chart = CHART
    with one_at_a_time(site):
        getattr(tool, verb)(podAnnotations={"build": "a"})
        if verb == "interrupt":
            check_a_late_hook(site)
        site.run("kubectl", "wait", "jobs", "--all", "--for=condition=Complete", f"--timeout={SECONDS}s")
    assert builds(site) == {"a"}
    with one_at_a_time(site):
        tool.change(podAnnotations={"build": "b"})
    assert builds(site) == {"b"} and "statefulsets" not in json.dumps(site.cluster.get(SPACE, "roles"))


@pytest.mark.parametrize("tool, commit", [("Helm 3", RELEASES["0.3.0"]), ("Helm 4", OF_LEVEL_12)], indirect=["tool"])
def test_a_release_of_a_former_chart(site, tool, commit):
    """The values are the whole values.yaml of that chart, and its pods have today's image."""
    tool.chart = unpack_chart(site, commit)
    own = f"--values={tool.chart}/values.yaml"
    tool.change(**former_values(site), regions=regions(3))
    tool.change(podAnnotations={"build": "a"})
    tool.chart = CHART
    if commit == OF_LEVEL_12:
        assert "with the former values first" in site.run(*tool.words("upgrade", regions=regions(3, 1)), fails=True)
    for shape in (regions(3), regions(3, 1)):
        *words, given, space = tool.words("upgrade", regions=shape)
        site.run(*words, own, given, space, "--wait")
    wait_serving(site, 4)
    site.run(tool.program, "upgrade", "redoubt", CHART, f"--namespace={SPACE}", "--reuse-values", "--wait")


def test_values_with_the_image_of_0_3_0(site, tool):
    """The image of 0.3.0 lacks the sidecar's commands, so today's chart runs it as the former chart did."""
    site.cluster.add_former_image(release_binary("0.3.0"))
    tool.chart = unpack_chart(site, RELEASES["0.3.0"])
    tool.change(**former_values(site) | {"image": {"repository": REPOSITORY, "tag": "0.3.0"}}, regions=regions(1, 1, 1))
    tool.chart = CHART
    tool.change()
    wait_serving(site, 3)
    with one_at_a_time(site):
        tool.change(**former_values(site), podAnnotations={"build": "a"})
    assert builds(site) == {"a"}
    wait_serving(site, 3)
