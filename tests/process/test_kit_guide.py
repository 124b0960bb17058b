"""docs/testing.md and examples/, run as their readers run them. test_kit_downloads.py has the parts that need downloads."""
import os
import pathlib
import re
import shutil
import subprocess
import sys

import page
from npm import installed_client

ROOT = pathlib.Path(__file__).resolve().parents[2]
EXAMPLES = ROOT / "examples"
GUIDE = (ROOT / "docs" / "testing.md").read_text()
FILES = {block[0][2:]: "\n".join(block[1:]) + "\n" for block in page.blocks(GUIDE) if block[0].startswith("# ")}
TESTS = [name for name in FILES if name.startswith("test_")]
INSTALLS = [command for command, _ in page.steps(GUIDE) if command.startswith("pip install")]
UNINSTALLED = {"PYTHONPATH": str(ROOT / "python"), "PYTEST_PLUGINS": "pytest_redoubt.plugin"}
CONTAINER_STAND_IN = """
from pytest_redoubt import Redoubt

class DockerContainer:
    def __init__(self, image): pass
    def with_command(self, command): assert command == "dev --test"; return self
    def with_exposed_ports(self, port): self.port = port; return self
    def __enter__(self): self.running = Redoubt.launch(); return self
    def __exit__(self, *_): self.running.close()
    def get_container_host_ip(self): return "localhost"
    def get_exposed_port(self, port): assert port == self.port == 7401; return self.running.process.announcement["port"]
"""


def run(*command, cwd, status=0, **variables):
    done = subprocess.run([str(word) for word in command], cwd=cwd, env={**os.environ, "PYTHONDONTWRITEBYTECODE": "1", **variables}, text=True,
                          stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=600)
    assert done.returncode == status, f"{command}: {done.returncode}\n{done.stdout[-8000:]}"
    return done.stdout


def write(folder, *names):
    for name in names:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(FILES[name])


def test_the_commands_of_the_guide(tmp_path, redoubt, nowhere):
    write(tmp_path, *TESTS, "script.py")
    steps = [step for step in page.steps(GUIDE) if step[0] not in INSTALLS]
    assert len(steps) == 3
    for command, shown in steps:
        program, *arguments = command.replace("http://127.0.0.1:7401", redoubt.endpoint).split()
        output = run(sys.executable, *{"python": [], "pytest": ["-m", "pytest"]}[program], *arguments, cwd=tmp_path, **UNINSTALLED)
        assert page.shows(output.strip(), shown), output
    assert len(redoubt.requests("StopReplicationToReplica")) == 1, "the last command attaches to this instance"
    assert FILES["test_failover.py"].count("\n") <= 10


def test_the_python_examples_and_the_other_snippets(tmp_path, nowhere):
    shutil.copytree(EXAMPLES / "python", tmp_path, dirs_exist_ok=True)
    write(tmp_path, *(name for name in TESTS if name != "test_failover.py"))
    readme, = (block for block in page.blocks((ROOT / "README.md").read_text()) if block[0].startswith("def test_"))
    (tmp_path / "test_readme.py").write_text("\n".join(readme) + "\n")
    assert "13 passed" in run(sys.executable, "-m", "pytest", "-q", cwd=tmp_path, **UNINSTALLED)


def test_the_testcontainers_recipe_with_a_stand_in(tmp_path, nowhere):
    write(tmp_path, "conftest.py", "test_failover.py", "test_retries.py")
    (tmp_path / "testcontainers" / "core").mkdir(parents=True)
    (tmp_path / "testcontainers" / "__init__.py").touch()
    (tmp_path / "testcontainers" / "core" / "container.py").write_text(CONTAINER_STAND_IN)
    assert "2 passed" in run(sys.executable, "-m", "pytest", "-q", cwd=tmp_path, **UNINSTALLED)


def test_the_release_number():
    version = re.search(r"project\(redoubt VERSION (\S+)", (ROOT / "CMakeLists.txt").read_text())[1]
    assert f'\nversion = "{version}"\n' in (ROOT / "python" / "pyproject.toml").read_text()
    assert set(re.findall(r"\bredoubt:(\d+\.[\d.]+)", GUIDE)) == {version}


def test_javascript(tmp_path, redoubt):
    """The example runs with the SDK of the other tests, whose lock file pins the version that the example names."""
    folder, node = installed_client()
    wanted = re.search(r'"@aws-sdk/client-secrets-manager": "[^"]+"', (EXAMPLES / "javascript" / "package.json").read_text())[0]
    assert wanted in (folder / "package.json").read_text()
    shutil.copytree(EXAMPLES / "javascript", tmp_path, dirs_exist_ok=True, ignore=shutil.ignore_patterns("node_modules"))
    (tmp_path / "node_modules").symlink_to(folder / "node_modules")
    run(node, "--test", cwd=tmp_path)
    assert len(redoubt.requests("StopReplicationToReplica")) == 1
