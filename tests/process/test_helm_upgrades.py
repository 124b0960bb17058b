"""The chart after its installation, with Helm 3, Helm 4 and `kubectl apply`. No call of the reading pod may fail."""
import pytest

from chart_site import EAST, external_secrets, put
from chart_site import find_programs, start_site  # noqa: F401
from chart_tools import VALUES, builds, pods, regions, sizes, start_reading, step, wait_rolled_out
from chart_tools import choose_tool  # noqa: F401


@pytest.mark.parametrize("tool, shape", [("Helm 4", (3, 3, 3)), ("Helm 3", (3, 1, 1)), ("kubectl apply", (3, 1, 1))], indirect=["tool"])
def test_the_second_day(site, programs, tool, shape):
    tool.change(**VALUES, regions=regions(3))
    application = start_reading(site, programs)
    with step("add two regions", application):
        tool.change(regions=regions(*shape), protect=True)
    with step("upgrade", application):
        tool.change(podAnnotations={"build": "a"})
    assert builds(site) == {"a"}
    before = tool.mark()
    with step("an upgrade that ends early", application):
        (tool.time_out if shape == (3, 3, 3) else tool.interrupt)(podAnnotations={"build": "b"})
        wait_rolled_out(site)
    assert builds(site) == {"b"}
    running = {pod["metadata"]["uid"] for pod in pods(site)}
    with step("enlarge the volumes", application):
        tool.enlarge("20Gi")
    assert sizes(site) == {"20Gi"} and {pod["metadata"]["uid"] for pod in pods(site)} == running
    with step("lose a volume", application):
        site.type(f"kubectl delete pvc data-{EAST}-1 --wait=false && kubectl delete pod {EAST}-1")
        site.wait_voters(EAST, 3)
    assert sizes(site) == {"20Gi"}
    with step("roll back", application):
        tool.roll_back(before)
    assert builds(site) == {"a"} and sizes(site) == {"20Gi"}
    put(site, "s2")
    application.goes_on("s2")
    print("calls:", application.report()[0])


def test_a_store_does_not_wait_for_a_hook(site, programs, tool):
    site.run("kubectl", "create", "--filename", programs[1].with_name("bundle.yaml"))
    tool.change(**VALUES, regions=regions(1))
    put(site, "s1")
    with external_secrets(site, programs[1]):
        site.run(*tool.words("upgrade", externalSecrets={"enabled": True, "kind": "ClusterSecretStore", "read": ["shop/"]}), "--wait")
        site.run("kubectl", "wait", f"clustersecretstore/{EAST}", "--for=condition=Ready", "--timeout=60s")
