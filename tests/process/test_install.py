"""Building without a preset, as a packager does, and `cmake --install`."""
import json
import os
import pathlib
import re
import subprocess

import pytest

ROOT = pathlib.Path(__file__).parents[2]
PACKAGERS_FLAGS = "-g -O2 -fstack-protector-strong -Wformat -Werror=format-security -Wdate-time -D_FORTIFY_SOURCE=2"


def run(*command, **settings):
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=300, env={**os.environ, **settings})
    assert done.returncode == 0, done.stdout[-2000:] + done.stderr[-2000:]
    return done.stdout + done.stderr


@pytest.mark.parametrize("options, flags", [
    ([], ""),
    (["-DCMAKE_BUILD_TYPE=Debug"], "-Wpadded"),  # warns in nearly every file, which must not end the build
    (["-DCMAKE_BUILD_TYPE=None", "-DCMAKE_INTERPROCEDURAL_OPTIMIZATION=ON"], PACKAGERS_FLAGS),
], ids=["plain", "debug", "packager"])
def test_any_flags(tmp_path, options, flags):
    run("cmake", "-S", ROOT, "-B", tmp_path, *options, CFLAGS=flags)
    assert "CMOCKA" not in (tmp_path / "CMakeCache.txt").read_text(), "the program is built without the tests' packages"
    said = run("cmake", "--build", tmp_path, "-j2", "-t", "base")
    assert ("-Wpadded" in said) == ("-Wpadded" in flags)
    assert "redefined" not in said, "a packager's _FORTIFY_SOURCE meets ours"
    commands = json.loads((tmp_path / "compile_commands.json").read_text())
    assert all("-O" in entry["command"] for entry in commands) == ("-DCMAKE_BUILD_TYPE=Debug" not in options)


def test_install(tmp_path):
    run("cmake", "--install", os.environ["REDOUBT_BUILD"], "--prefix", "/opt/redoubt", DESTDIR=str(tmp_path))
    there = tmp_path / "opt/redoubt"
    assert run(there / "bin/redoubt", "version").startswith("redoubt ")
    unit = (there / "lib/systemd/system/redoubt.service").read_text()
    assert re.search(r"^ExecStart=/opt/redoubt/bin/redoubt server ", unit, re.M)
    assert "\nExecStart=/opt/redoubt/bin/redoubt agent " in (there / "lib/systemd/system/redoubt-agent.service").read_text()
    assert "ListenStream=" in (there / "lib/systemd/system/redoubt-agent.socket").read_text()
    assert (there / "lib/sysusers.d/redoubt.conf").read_text().splitlines()[-1].startswith("u redoubt ")
    for path in ("man/man1/redoubt.1", "man/man5/redoubt.conf.5", "bash-completion/completions/redoubt", "zsh/site-functions/_redoubt",
                 "fish/vendor_completions.d/redoubt.fish", "redoubt/monitoring/alerts.yml"):
        assert "redoubt" in (there / "share" / path).read_text()
    pages = there / "share/doc/redoubt"
    assert "[node]" in (pages / "packaging/redoubt.conf").read_text()
    documents = sorted(pages.rglob("*.md"))
    assert len(documents) > 10
    for page in documents:
        for target in re.findall(r"\]\(([^)#:]+)[)#]", page.read_text()):
            assert (page.parent / target).exists(), f"{page.relative_to(pages)} leads to {target}, which is not installed"
