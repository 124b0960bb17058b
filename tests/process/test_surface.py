"""Programs that were written against a former release keep working: today's program has everything that surface.py recorded of the releases."""
import re

import pytest

import surface
import surface_scenario
from cluster import BINARY

VERSIONS = ("0.2.0", "0.3.0", "0.4.0")
# Differences that were made on purpose, as (subject, fact, reason). The first two are regular expressions that must match completely.
INTENDED = [
    ("signed AddRegion .*", ".*", "AddRegion is refused to signed requests (CHANGELOG.md, Security)."),
    ("options of region (remove|list|pause|resume).*", "--(address=|ca-sha256=)", "0.2.0 parsed these, but refused them except for `add`."),
    ("options of region (add|list|pause|resume).*", "--force", "0.2.0 parsed this, but refused it except for `remove`."),
    ("options of region (add|remove|pause|resume).*", "--json", "0.2.0 parsed this, but refused it except for `list`."),
    ("redoubt version --json", ".*:null", "The recorded program was built from an archive, so it knows no commit."),
    ("members of ListRegions", r"reply\.regions\[\]\.state", "The manual listed this member, but no server ever sent it."),
    ("audit .* CreateRole", r"\.responseElements\.role\.maxSessionDuration:.*", "AWS's reply to CreateRole lacks this member."),
]


@pytest.fixture(scope="module")
def expected():
    def is_intended(subject, fact):
        return any(re.fullmatch(subjects, subject) and re.fullmatch(facts, fact) for subjects, facts, _ in INTENDED)
    union = {}
    for version in VERSIONS:
        for subject, facts in surface.load(version).items():
            union.setdefault(subject, set()).update(fact for fact in facts if not is_intended(subject, fact))
    return union


@pytest.fixture(scope="module")
def observed(expected):
    return surface.confirm_options(BINARY, expected) | surface_scenario.run(expected)


def test_nothing_is_missing(expected, observed):
    assert len(expected) > 500
    missing = surface.missing(expected, observed)
    assert not missing, "\n".join(f"{subject}: {fact} is missing" for subject, fact in missing)


@pytest.mark.parametrize("subject, fact", [("redoubt region list --json --config {east}", ".regions[].planted:string"),
                                           ("redoubt region list --json --config {east}", ".regions[].name:number"),
                                           ("redoubt region list --config absent", "exit=2"), ("GET /v1/planted {}", "status=200")])
def test_a_planted_fact_is_missed(observed, subject, fact):
    assert surface.missing({subject: {fact}}, observed) == [(subject, fact)]


@pytest.mark.parametrize("command, planted", [("region list", "--planted"), ("region list", "--planted="), ("region list", "--config"),
                                              ("region planted", "--json")])
def test_a_planted_option_is_missed(command, planted):
    recording = {surface.OPTIONS + "region list": {"--json"}}
    recording.setdefault(surface.OPTIONS + command, set()).add(planted)
    assert surface.missing(recording, surface.confirm_options(BINARY, recording)) == [(surface.OPTIONS + command, planted)]
