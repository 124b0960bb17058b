"""Follows the cures for the public URL and the clients' authorities. The balancer is a thread, so this file runs on real time."""
import shutil

from cluster import eventually
from cure_tests import cure, overcome
from groups import EAST, WEST
from public_endpoint import Deployment


def test_the_url_fails_and_then_misses_a_node():
    with Deployment([EAST, WEST]) as site:
        site.start().publish(site.old)
        site.old.targets = []
        eventually(lambda: site.findings().get("public_url_failing", {}).get("urgent"), 60, 0.5, "the failure on both nodes")
        assert site.metric(EAST, "redoubt_public_url_failing") == 1
        cure(site, "public_url_failing", leaves=["node_unreached"], repair_balancer=lambda *_: site.old.targets.append(site.port_of(EAST)))
        cure(site, "node_unreached", region=WEST, repair_balancer=lambda node: site.old.targets.append(site.port_of(node)))


def test_a_balancer_without_a_url_and_a_new_name():
    with Deployment(proxy_protocol_from="192.0.2.1") as site:
        cure(site.start(), "no_public_url", blanks={"URL": site.old.url})
        web = site.publish(site.old).enrol("web")
        overcome(site, ["url_in_use"], EAST, "config", "set", f"api.public_url={site.new.url}")
        cure(site, "machines_outdated", wait=lambda *_: eventually(lambda: [web.credentials(), site.machines()][1] == {"web": "current"}, 40))
        cure(site, "former_url", divert_clients=lambda *_: None)
        assert site.old.url not in site.admin("config", "list")


def test_the_url_is_not_checked_yet():
    with Deployment() as site:
        targets, site.old.targets = site.old.targets, []
        site.start().admin("config", "set", f"api.public_url={site.old.url}")
        cure(site, "public_url_unchecked", within=5, wait=lambda *_: site.old.targets.extend(targets))


def test_a_company_certificate_reaches_every_node():
    with Deployment([EAST, WEST]) as site:
        certificate, key = site.company.issue("127.0.0.2", "localhost")
        own = [path.read_bytes() for path in site.files(WEST)]
        site.start().publish(site.old).admin("authority", "add", site.company.path)
        cure(site, "authority_unused", install_certificate=lambda *_: site.admin("certificate", "install", certificate, key))
        cure(site, "certificate_authorities_differ", install_certificate=lambda *_: site.admin("certificate", "install", certificate, key, at=WEST))
        cure(site, "authority_unused", yes=False)
        site.stop(WEST)
        for path, content in zip(site.files(WEST), own):
            path.write_bytes(content)
        site.start(WEST, wait=False)
        cure(site, "certificate_unfit", blanks={"CERTIFICATE": certificate, "KEY": key})


def test_a_node_starts_with_a_certificate_whose_authority_was_not_added():
    with Deployment() as site:
        site.start().publish(site.old).stop(EAST)
        for source, path in zip(site.company.issue("127.0.0.2"), site.files(EAST)):
            shutil.copyfile(source, path)
        site.start(EAST, wait=False)
        cure(site, "certificate_unfit", yes=False, blanks={"FILE": site.company.path})
