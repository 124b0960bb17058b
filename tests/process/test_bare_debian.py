"""`cluster/up` and `tests/run` on bare installations of Debian, with the package sources and certificate authorities of this machine."""
import pathlib
import shutil
import subprocess

import pytest

from debian import minimal_installation, run

ROOT = pathlib.Path(__file__).resolve().parents[2]
ENTER = """set -e
mount -t overlay none -o "lowerdir=$1,upperdir=upper,workdir=work" root
mount --bind root root
mount --rbind /dev root/dev
mount --rbind /sys root/sys
mount -t proc none root/proc
cp /etc/resolv.conf /etc/hosts root/etc/
mkdir -p root/usr/local/share/ca-certificates
cp -r /usr/local/share/ca-certificates/. root/usr/local/share/ca-certificates
cd root
pivot_root . mnt
umount --lazy /mnt
exec env -i PATH=/usr/sbin:/usr/bin HOME=/root LANG=C.UTF-8 NODE_EXTRA_CA_CERTS=/etc/ssl/certs/ca-certificates.crt bash -ec "cd /redoubt; $2"
"""
# This wrapper renames the suite of the backports, so that the mirror answers as if Debian had removed it.
NO_BACKPORTS = """cat >/usr/sbin/apt-get <<'END'
#!/bin/sh
case "$*" in *SourceParts*update*) sed -i s/-backports/-removed/ /tmp/*/sources/*.sources;; esac
exec /usr/bin/apt-get "$@"
END
chmod +x /usr/sbin/apt-get"""
UP = """cluster/up --port 23400 >up.log 2>&1 &
until [ -e redoubt-data/env ] && (. redoubt-data/env; printf s1 | build/redoubt secret put app/db); do
    kill -0 $! || { tail -50 up.log; exit 1; }
    sleep 2
done
kill $!; wait"""
SOURCES = "cat /etc/apt/sources.list; ls /etc/apt/sources.list.d"


@pytest.fixture
def bare(tmp_path):
    """Returns a function that runs a script in a copy of the checkout, on a release of Debian. All processes end with the script."""
    for part in ("upper/redoubt", "work", "root"):
        (tmp_path / part).mkdir(parents=True)
    # Some checks read the history. The checkout may borrow its objects from a folder that the installation cannot see.
    run("git", "clone", "--quiet", "--no-checkout", "--dissociate", ROOT, tmp_path / "upper/redoubt")
    run("git", "reset", "--quiet", cwd=tmp_path / "upper/redoubt")
    files = subprocess.check_output("git ls-files -z | tar -c --null -T -", shell=True, cwd=ROOT)
    subprocess.run(["tar", "-x", "-C", tmp_path / "upper/redoubt"], input=files, check=True)
    yield lambda release, script: run("unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c", ENTER, "sh", minimal_installation(release),
                                      script, cwd=tmp_path, timeout=3600)
    shutil.rmtree(tmp_path / "upper")


@pytest.mark.parametrize("preparation, version", [("true", "~bpo"), (NO_BACKPORTS, "")], ids=["backports", "source"])
def test_libraft_has_two_sources_and_none_stays(bare, preparation, version):
    before = bare("bookworm", SOURCES)
    said = bare("bookworm", f"{preparation}\nscripts/deps build; pkg-config --exists 'raft = 0.22.1'; dpkg-query -W libraft-dev")
    assert version in said.splitlines()[-1] and ("Building it from the source package" in said) == (version == "")
    assert "built with assertions" in bare("bookworm", "scripts/deps build dpkg-dev; scripts/libraft-checked /tmp/checked")
    assert bare("bookworm", SOURCES) == before


def test_debian_13(bare):
    assert "Created app/db" in bare("trixie", UP)
    assert " passed, 0 failed" in bare("trixie", "tests/run")
