"""The parts of docs/testing.md and examples/ that need downloads: the installed package, pytest-xdist, Go, Java, and the recipes' linters."""
import os
import shutil

import pytest

import programs
from cluster import BINARY
from test_kit_guide import EXAMPLES, INSTALLS, ROOT, TESTS, run, write
from tools import find_tool

# Debian's boto3 ignores AWS_ENDPOINT_URL, and this version reads it. The tests cover both.
PINNED = ("boto3==1.45.15", "botocore==1.45.15", "pytest==9.2.0")
TOOLS = ("pytest-xdist==3.9.0", "testcontainers==4.16.0", "mypy==2.5.0")


def test_go(redoubt):
    go = programs.find_go()
    variables = {"CGO_ENABLED": "0", "GOFLAGS": "-buildvcs=false", "GOTELEMETRY": "off"}
    assert run(go.with_name("gofmt"), "-l", ".", cwd=EXAMPLES / "go") == ""
    run(go, "vet", cwd=EXAMPLES / "go", **variables)
    run(go, "test", "-count=1", cwd=EXAMPLES / "go", **variables)
    assert len(redoubt.requests("StopReplicationToReplica")) == 1


def test_java(tmp_path, redoubt):
    """The example's pom.xml compiles with -Xlint:all -Werror."""
    shutil.copytree(EXAMPLES / "java", tmp_path, dirs_exist_ok=True, ignore=shutil.ignore_patterns("target"))
    run("mvn", "--batch-mode", "--quiet", "test", cwd=tmp_path)
    assert len(redoubt.requests("StopReplicationToReplica")) == 1


@pytest.fixture(scope="module")
def checkout(tmp_path_factory):
    """A repository with the package as it is in the working tree. pip leaves files in the folder that it builds."""
    folder = tmp_path_factory.mktemp("checkout") / "redoubt"
    shutil.copytree(ROOT / "python", folder / "python", ignore=shutil.ignore_patterns("build", "*.egg-info", "__pycache__"))
    for command in ["init"], ["add", "."], ["-c", "user.name=test", "-c", "user.email=test@example.org", "commit", "-m", "package"]:
        run("git", *command, cwd=folder)
    return folder


@pytest.fixture(scope="module", params=INSTALLS, ids=["path", "git"])
def installed(request, checkout, tmp_path_factory):
    """The bin folder of a new virtual environment, into which the guide's command has installed the package."""
    folder = tmp_path_factory.mktemp("venv")
    run(programs.find_python(), "-m", "venv", folder, cwd=folder)
    (folder / "constraints").write_text("\n".join(PINNED))
    run("sh", "-c", request.param.replace("URL", checkout.as_uri()), cwd=checkout.parent, PATH=f"{folder / 'bin'}:{os.environ['PATH']}",
        PIP_CONSTRAINT=str(folder / "constraints"))
    return folder / "bin"


@pytest.fixture(scope="module")
def tools():
    """A folder for PYTHONPATH with pytest-xdist, Testcontainers and mypy."""
    return str(programs.find_python_packages("xdist", *TOOLS, PINNED[-1], python=programs.find_python()))


def test_the_installed_package_under_xdist(tmp_path, installed, tools, nowhere):
    """The program is found on the PATH. Each worker must have one instance, which no other worker uses."""
    shutil.copytree(EXAMPLES / "python", tmp_path, dirs_exist_ok=True)
    write(tmp_path, *TESTS)
    (tmp_path / "test_workers.py").write_text("import pathlib, pytest\n@pytest.mark.parametrize('i', range(20))\n"
                                              "def test_it(redoubt, worker_id, i):\n"
                                              "    redoubt.client().create_secret(Name='same', SecretString='1')\n"
                                              "    pathlib.Path(f'used-{worker_id}-{redoubt.process.pid}').touch()\n")
    (installed / "redoubt").symlink_to(BINARY)
    variables = {"PYTHONPATH": tools, "REDOUBT_BINARY": "", "PATH": f"{installed}:{os.environ['PATH']}"}
    assert "31 passed" in run(installed / "pytest", "-q", "-n", "2", "-W", "error", cwd=tmp_path, **variables)
    workers, pids = zip(*(path.name.split("-")[1:] for path in tmp_path.glob("used-*")))
    assert sorted(workers) == ["gw0", "gw1"] and len(set(pids)) == 2
    refusal = run(installed / "pytest", "-n", "2", "--redoubt-endpoint", nowhere, cwd=tmp_path, status=4, **variables)
    assert "cannot share the instance" in refusal


def test_the_installed_package_has_types(tmp_path, installed, tools):
    """This also checks the Testcontainers recipe against that library."""
    write(tmp_path, "conftest.py")
    (tmp_path / "wrong.py").write_text("from pytest_redoubt import Redoubt\nRedoubt.launch().kill(1)\n")
    output = run(installed / "python", "-m", "mypy", "--check-untyped-defs", "--follow-untyped-imports", "conftest.py", "wrong.py", cwd=tmp_path,
                 status=1, PYTHONPATH=tools)
    assert 'wrong.py:2: error: Argument 1 to "kill"' in output and "Found 1 error" in output, output
    assert list(installed.parent.glob("lib/*/site-packages/pytest_redoubt/py.typed"))


def test_the_recipes_for_compose_and_github_are_valid(tmp_path):
    write(tmp_path, "compose.yaml", ".github/workflows/test.yaml")
    run(find_tool("actionlint", "actionlint", "actionlint"), ".github/workflows/test.yaml", cwd=tmp_path)
    assert "service_healthy" in run(find_tool("Compose", "docker-compose", "docker-compose"), "config", cwd=tmp_path)
