"""No invitation outlasts the site or the node that it was for, or the site that issued it. The machines are those of test_setup.py."""
import json
import subprocess

import pytest

from cluster import BINARY, eventually
from test_replacement import INVITATION, attempt, boot_in_vain, burn
from test_setup import ASIA, EAST, ENVIRONMENT, EUROPE, WEST, some_machines  # noqa: F401


def assert_void(machine, invitation):
    assert "does not have this invitation" in machine.join(invitation, status=1).stderr and not machine.names()


def pending(machine):
    return [row["region"] for row in json.loads(machine.run("invitation", "list", "--json").stdout)["invitations"]]


def joined(inviter, region, machine):
    machine.join(*inviter.invite(f"{region}={machine.host}"))
    return machine.start()


def retire(machine, region):
    eventually(lambda: attempt(machine, "region", "retire", region).returncode == 0, every=0.5, what=f"{region} counts as lost")


def test_an_invitation_ends_when_its_site_is_retired(machines):
    east, west, asia = machines[:3]
    first, kept = east.init().start().invite(f"{WEST}={west.host}", f"{ASIA}={asia.host}")
    retire(east, WEST)
    assert_void(west, first)
    second = INVITATION.search(east.run("invite", f"{WEST}={west.host}", "--replace").stdout)[0]
    retire(east, WEST)
    assert pending(east) == [ASIA]
    assert_void(west, second)
    west.join(INVITATION.search(east.run("invite", f"{WEST}={west.host}", "--replace").stdout)[0])
    asia.join(kept)


@pytest.mark.parametrize("words", ["region retire {region}", "invite {region}={host} --replace"], ids=["retire", "replace"])
def test_an_invitation_ends_when_another_site_gives_up_on_it(machines, words):
    east, west, europe = machines[:3]
    joined(east.init().start(), WEST, west)
    invitation, = east.invite(f"{EUROPE}={europe.host}")
    west.run(*words.format(region=EUROPE, host=europe.host).split())
    eventually(lambda: not pending(east), every=0.5, what=f"{EAST} hears of the new generation")
    assert_void(europe, invitation)


def test_a_retired_site_hands_out_no_invitation(machines):
    east, west, europe = machines[:3]
    invitation, = joined(east.init().start(), WEST, west).invite(f"{EUROPE}={europe.host}")
    burn(west)
    retire(east, WEST)
    boot_in_vain(west, "was replaced")
    west.run("node", "recover", "--force-single", "yes-i-lose-what-others-have")
    west.process = subprocess.Popen([BINARY, "server", "--config", west.config], stderr=subprocess.DEVNULL, env=ENVIRONMENT)
    eventually(lambda: "was replaced" in "".join((done := attempt(west, "health")).stdout + done.stderr), every=0.2)
    assert_void(europe, invitation)


def test_a_node_has_only_its_latest_invitation(machines):
    first, second, third = machines[:3]
    spare, kept = first.init().start().invite(second.host, third.host)
    latest, = first.invite(second.host)
    assert_void(second, spare)
    second.join(latest)
    third.join(kept)
