"""The console in Chromium. The tests are in browser/scenarios/, and browser/README.md describes them."""
import json
import os
import pathlib
import re
import subprocess
import urllib.request

import pytest

from browser_tests import PICTURES, browser_environment
from cluster import BINARY, Cluster
from dev import Dev
from npm import find_node, installed_client
from releases import release_binary
from seed import IS_LONG
from test_canary import paths_below

SCENARIOS = {path.stem: path.read_text() for path in sorted((pathlib.Path(__file__).parent / "browser" / "scenarios").glob("*.mjs"))}
DECLARATION = re.compile(r'^(test|task|slowTest|slowTask)\(\s*("(?:[^"\\]|\\.)*")', re.MULTILINE)
TESTS = [(f"{part}/{json.loads(name)}", kind.startswith("slow")) for part, text in SCENARIOS.items() for kind, name in DECLARATION.findall(text)]


@pytest.fixture(scope="module")
def worker():
    """Returns a function that sends a request to browser/worker.mjs, and returns its result."""
    folder, node = installed_client("browser")
    reading, writing = os.pipe()
    with open(reading) as responses, subprocess.Popen([node, "worker.mjs", str(writing)], cwd=folder, env=browser_environment(),
                                                      stdin=subprocess.PIPE, pass_fds=[writing], text=True) as process:
        os.close(writing)

        def request(verb, **members):
            print(json.dumps({"verb": verb, **members}), file=process.stdin, flush=True)
            response = json.loads(responses.readline() or '{"error": "worker.mjs has ended. Its output says why."}')
            if "error" in response:
                pytest.fail(f"{response['error']}\nPictures of failures are in {PICTURES}", pytrace=False)
            return response.get("result")
        yield request
    assert process.returncode == 0


def test_every_declared_test_is_found(worker):
    assert worker("list") == [name for name, _ in TESTS]
    assert len(dict(TESTS)) == len(TESTS), "two tests have the same name"


def test_playwright_starts_on_a_machine_with_the_node_of_debian_12(tmp_path, monkeypatch):
    """Playwright refuses to start on Node.js 18, and a developer's newer one would hide that."""
    folder, _ = installed_client("browser")
    (tmp_path / "node").write_text("#!/bin/sh\necho v18.20.4\n")
    (tmp_path / "node").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=":")
    assert subprocess.check_output([find_node(), "--print", "require('playwright-core').chromium.name()"], cwd=folder, text=True) == "chromium\n"


@pytest.mark.parametrize("part", [part for part, text in SCENARIOS.items() if re.search(r"\bview\(", text)])
def test_views(worker, part):
    """The views take turns in the sizes and themes. A long run checks each view in all of them."""
    worker("views", part=part, in_all_looks=IS_LONG)


@pytest.mark.parametrize("name", [pytest.param(name, marks=[pytest.mark.slow] if is_slow else []) for name, is_slow in TESTS])
def test_scenario(worker, name):
    worker("test", id=name)


@pytest.mark.slow
def test_a_region_of_a_former_release():
    """0.2.0 is the last release without the operations that were added for the console."""
    folder, node = installed_client("browser")
    with Cluster(["us-east-1", "eu-west-1"]) as cluster:
        cluster.binaries["eu-west-1"] = release_binary("0.2.0")
        cluster.start()
        address = {"names": cluster.regions, "endpoints": {region: cluster.endpoint(region) for region in cluster.regions},
                   "key": {"id": cluster.access_key, "secret": cluster.secret_key}}
        subprocess.run([node, "former_release.mjs"], cwd=folder, env=browser_environment(ADDRESS=json.dumps(address)), check=True)


def test_no_link_in_a_log():
    """The output of a dev that nobody reads at a terminal tells how to get a link. Neither creating nor using one logs it."""
    with Dev(regions=["us-east-1"]) as dev:
        dev.start()
        link = subprocess.check_output([BINARY, "console", "--config", dev.folder / "us-east-1" / "redoubt.conf"], text=True)
        code = link.strip().partition("#link=")[2]
        request = urllib.request.Request(f"{dev.endpoint('us-east-1')}/console/session", json.dumps({"token": code}).encode(),
                                         {"Content-Type": "application/json"})
        urllib.request.urlopen(request).close()
        assert "redoubt console --config" in dev.output()
        logs = [path.read_text(errors="replace") for path in paths_below(dev.folder) if path.match("*.log*")]
        assert any("ConsoleLogin" in text for text in logs)
        assert not any("#link=" in text or code in text for text in [dev.output(), *logs])


def test_properties_of_the_value_editor():
    """Needs no browser. The build has installed esbuild in console/."""
    here = pathlib.Path(__file__).resolve().parent
    subprocess.run([find_node(), here / "browser" / "value_properties.mjs", here.parents[1] / "console"], check=True)
