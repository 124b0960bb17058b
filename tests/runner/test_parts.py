"""The gate, the parts, CI's turns and the rule for a release, on a small project in a real repository.

Each test of that project appends its name to a file. It fails if the product's folder of the same name contains the word "fault"."""
import os
import re
import signal
import subprocess
import time

import pytest

from small_project import Project

SUBJECTS = {"console": 1, "backups": 2, "nodes": 3, "regions": 3}  # each part of CI, and its turn
PARTS = '[quick]\ntier = "quick"\ntests = "*"\n[gate]\ntests = "a/gate dev:a/quick sim/worlds"\n' + "".join(
    f'[{name}]\nturn = {turn}\nowns = "{name}/"\ntests = "a/{name}*"\n' for name, turn in SUBJECTS.items()
) + '[chart]\ntier = "all"\nowns = "chart/"\ntests = "a/chart"\n'
TESTS = {"quick": "RELEASE quick DEV full", "gate": "RELEASE full", "chart": "RELEASE all", "backups_more": "RELEASE full",
         **dict.fromkeys(SUBJECTS, "RELEASE full")}
SCRIPT = 'echo {0} >>runs\nwhile [ -e hold_{0} ]; do sleep 0.1; done\n! grep -rqs fault {0}/\n'
WORLDS = '#!/bin/sh\necho "$2" >>runs\n! grep -rqs "seed $2" api/\n'
MINUTE = 60


class Repository(Project):
    def __init__(self, folder):
        super().__init__(folder)
        self.write(".gitignore", "/build*/\n/tmp/\n/runs\n/installed\n/hold_*\n")
        self.write("tests/parts.toml", PARTS)
        self.write("tests/passed.tsv", "submission\t-\tnumber=0\n")
        self.write("tests/worlds/run", WORLDS).chmod(0o755)
        self.define(*(f"suite_test(a/{name} COMMAND sh {self.write(f'tests/a/test_{name}.py', SCRIPT.format(name))} {tiers})"
                      for name, tiers in TESTS.items()), "suite_test(sim/worlds COMMAND true RELEASE full)")
        self.git("init", "--quiet")
        self.commit()

    def git(self, *arguments):
        return subprocess.check_output(["git", "-c", "user.name=Ann", "-c", "user.email=ann@example.com", *arguments], cwd=self.folder, text=True)

    def commit(self, *paths, text="# a change\n"):
        """Appends the text to the files, and commits everything."""
        for path in paths:
            self.write(path, ((self.folder / path).read_text() if (self.folder / path).exists() else "") + text)
        self.git("add", "--all")
        self.git("commit", "--quiet", "--allow-empty", "--message=A change")

    def rows(self):
        lines = (self.folder / "tests/passed.tsv").read_text().splitlines()
        return {name: rest for name, *rest in (line.split() for line in lines if not line.startswith("#"))}

    def set_numbers(self, **numbers):
        rows = self.rows()
        rows |= {name: [rows.get(name, ["-"])[0], text] for name, text in numbers.items()}
        self.write("tests/passed.tsv", "".join("\t".join([name, *rest]) + "\n" for name, rest in rows.items()))

    def tests_of(self, *arguments, status=0):
        """Returns the tests that a command runs, in their order. It leaves out the second test of `backups`, whose place is not fixed."""
        self.write("runs", "")
        self.summary = self.run(*arguments, status=status)
        return [name for name in self.runs() if name != "backups_more"]

    def owed(self, command="owed"):
        return re.findall(r"(?m)^  (\w+) ", self.run(command, "--list"))

    def submit(self):
        self.run("submit")
        self.commit()

    def ci(self, spent=8 * MINUTE, status=0):
        """Returns the tests that CI runs after the gate. CI cannot commit, so its results are discarded."""
        self.set_numbers(gate="", **dict.fromkeys(SUBJECTS, f"seconds={20 * MINUTE}"))
        tests = self.tests_of("ci", "--spent", str(spent), status=status)
        self.git("checkout", "tests/passed.tsv")
        assert tests[:2] == ["gate", "quick"]
        return tests[2:]


@pytest.fixture
def new(tmp_path):
    return Repository(tmp_path)


@pytest.fixture
def paid(new):
    """Every part has passed, and submission 1 has landed. The next submission has turn 2."""
    new.run("owed")
    new.submit()
    return new


def test_the_gate_includes_the_quick_tier_and_runs_in_every_build(new):
    assert new.tests_of("gate") == ["quick", "gate", "quick"]
    assert new.ran() == ["quick, release: a/quick", "gate, release: a/gate sim/worlds", "gate, dev: a/quick"]
    assert new.rows()["gate"][0] == new.git("rev-parse", "HEAD")[:12]


def test_a_part_is_owed_until_it_has_passed_on_the_current_product(new):
    assert new.tests_of("backups", "console") == ["backups", "console"] and new.owed() == ["nodes", "regions", "chart"]
    assert new.tests_of("owed") == ["nodes", "regions", "chart"] and "No part is owed." in new.summary
    assert len(re.findall(r"REDOUBT_FRESH_SEED=\d+", new.output)) == 1
    new.commit("docs/page.md", "README.md", "tests/helper.py")
    assert new.owed() == []
    new.commit("api/code.c")
    new.run("console")
    new.commit("regions/code.c")
    assert new.tests_of("owed") == ["regions", "backups", "nodes", "chart", "console"]


def test_a_run_that_is_killed_in_its_second_part_keeps_the_first(new):
    hold = new.write("hold_backups", "")
    new.write("runs", "")
    with new.start("owed") as process:
        while "backups" not in new.runs() and process.poll() is None:
            time.sleep(0.1)
        os.killpg(process.pid, signal.SIGKILL)
        hold.unlink()
    assert new.tests_of("owed") == ["backups", "nodes", "regions", "chart"]


def test_a_failure_voids_the_earlier_pass_and_does_not_end_the_run(paid):
    paid.commit("console/code.ts", text="fault")
    assert paid.tests_of("console", "nodes", status=1) == ["console", "nodes"]
    assert paid.rows()["console"][0] == "-" and paid.rows()["nodes"][0] == paid.git("rev-parse", "HEAD")[:12]


def test_a_flaky_run_does_not_change_the_recorded_time(new):
    new.define_pytest("def test_it(): assert count('it') > 1", options="RELEASE full")
    new.write("tests/parts.toml", '[flaky]\ntests = "process/it"\n')
    new.commit()
    new.set_numbers(flaky="seconds=77")
    assert "Flaky:" in new.run("flaky") and new.rows()["flaky"] == [new.git("rev-parse", "HEAD")[:12], "seconds=77"]


def test_a_result_for_an_uncommitted_product_is_not_recorded(new):
    new.write("api/code.c", "")
    assert "is not recorded" in new.run("console") and "console" in new.owed()


def test_a_result_of_another_branch_does_not_count(new):
    new.commit("docs/page.md")
    new.run("console")
    new.git("commit", "--quiet", "--all", "--amend", "--message=Another change")
    assert "console" in new.owed()


def test_a_budget_leaves_out_what_would_not_fit(new):
    new.set_numbers(console=f"seconds={11 * MINUTE}", nodes=f"seconds={9 * MINUTE}", backups=f"seconds={11 * MINUTE}")
    assert new.tests_of("owed", "--minutes", "10")[0] == "nodes"
    assert new.tests_of("owed", "--minutes", "0") == []


def test_a_slow_machine_chooses_fewer_parts(new):
    """The first part takes at least three times as long as the table says, so the second is expected to take 90 s."""
    new.commit("tests/a/test_console.py", text="sleep 3\n")
    new.set_numbers(console="seconds=1", backups="seconds=30")
    assert new.tests_of("owed", "--minutes", "1") == ["console"]


def test_three_landings_run_every_part_even_if_no_time_is_left(new):
    landings = []
    for _ in range(4):
        new.commit("api/code.c")
        new.submit()
        landings.append(new.ci(spent=44 * MINUTE))
    assert landings[0] == landings[3] and [tests[0] for tests in landings] == ["console", "backups", "nodes", "console"]
    assert "regions" in landings[2] and "chart" not in sum(landings, [])


def test_ci_starts_nothing_that_would_come_near_its_limit_and_says_what_is_owed(paid):
    paid.commit("api/code.c", "console/code.ts")
    paid.submit()
    assert paid.ci(spent=56 * MINUTE) == []
    assert re.findall(r"(?m)^  (\w+) +\d+ min ", paid.summary) == ["console", "backups", "nodes", "regions", "chart"]


@pytest.mark.parametrize("subject", ["console", "nodes"])
def test_a_fault_in_a_changed_folder_fails_ci_outside_the_turn_of_its_part(paid, subject):
    paid.commit(f"{subject}/code.c", text="fault")
    paid.submit()
    assert paid.ci(spent=22 * MINUTE, status=1)[:2] == [subject, "backups"] and f"Failed:\n  a/{subject} " in paid.summary


def test_only_one_changed_part_outside_the_turn_may_use_its_time(paid):
    """Turn 3 has `nodes` and `regions`. A part without a recorded time counts with 25 minutes, so the turn fills the aim."""
    paid.submit()
    paid.run("console", "backups")
    paid.commit("nodes/code.c", "console/code.ts", "backups/code.c")
    paid.submit()
    paid.set_numbers(gate="", nodes="", regions="", console="", backups="")
    assert paid.tests_of("ci", "--spent", str(10 * MINUTE))[2:] == ["nodes", "console", "regions", "backups"]


def test_ci_runs_a_changed_test_once_and_without_the_rest_of_its_part(paid):
    paid.commit("tests/a/test_nodes.py", "tests/a/test_backups_more.py", "tests/a/test_chart.py")
    paid.submit()
    paid.ci()
    assert paid.ran()[2:] == ["changed tests, release: a/backups_more a/nodes"]
    paid.submit()
    paid.submit()
    assert paid.ci() == []


def test_a_helper_of_few_tests_is_one_of_their_files(new):
    new.commit("tests/a/test_nodes.py", text="exit\nimport helper\n")
    new.run("owed")
    new.submit()
    new.commit("tests/a/helper.py")
    new.submit()
    assert new.ci() == ["nodes"]


def test_a_part_that_has_passed_for_this_submission_is_not_due(paid):
    paid.commit("api/code.c")
    paid.run("backups")
    paid.commit("api/code.c")
    paid.submit()
    assert paid.ci(spent=44 * MINUTE) == []


def test_submit_runs_the_gate_only_if_it_is_owed_and_counts_once(paid):
    paid.commit("api/code.c")
    assert paid.tests_of("submit") == ["quick", "gate", "quick"] and "  tests/run backups\n" in paid.summary
    assert paid.tests_of("submit") == [] and paid.rows()["submission"] == ["-", "number=2"]
    paid.commit("gate/code.c", text="fault")
    assert "no submission was counted" in paid.run("submit", status=1) and paid.rows()["submission"] == ["-", "number=2"]


def test_a_release_is_collected_in_several_runs(paid):
    assert "No commit of this branch is a candidate" in paid.run("release", "--list")
    assert "`tests/run candidate` makes HEAD" in paid.run("release", status=1)
    paid.commit("api/code.c")
    paid.run("console")
    paid.commit("docs/page.md")
    assert "3000 fresh worlds are owed" in paid.run("candidate")
    assert paid.owed("release") == ["quick", "gate", "backups", "nodes", "regions", "chart"]
    paid.run("release", "--minutes", "1")
    assert paid.owed("release") == [] and "3000 fresh worlds are owed" in paid.output
    paid.commit("tests/a/test_nodes.py")
    seeds = [int(seed) for seed in paid.tests_of("release")]
    assert len(set(seeds)) == 150 and sum(seed // 1_000_000 % 2 for seed in seeds) == 75 and "Nothing is owed for the release." in paid.summary

    paid.commit("nodes/code.c")
    assert paid.owed("release") == ["quick", "gate", "nodes"] and "500 fresh worlds are owed" in paid.output
    later = [int(seed) for seed in paid.tests_of("release") if seed.isdigit()]
    assert len(later) == 25 and not set(later) & set(seeds) and "Nothing is owed for the release." in paid.summary
    assert "3000 fresh worlds are owed" in paid.run("candidate") and "console" in paid.owed("release")


def test_no_world_counts_until_a_failed_one_passes(paid):
    paid.commit("api/code.c", text="seed 3000020")
    paid.run("candidate")
    assert paid.tests_of("release", status=1)[-2:] == ["2000000", "3000020"]
    assert paid.tests_of("release", status=1) == ["3000020"] and "2980 fresh worlds are owed" in paid.summary


def test_mistakes_are_named(new):
    assert "The parts are quick, gate, console" in new.run("console", "consoel", status=2)
    assert "A part always runs whole" in new.run("console", "-R", "a", status=2)
    assert "need the command owed or release" in new.run("gate", "--minutes", "3", status=2)
    new.write("tests/passed.tsv", "<<<<<<< HEAD\n=======\n")
    assert "tests/passed.tsv:2: a row has" in new.run("owed", status=1)
    new.git("checkout", "tests/passed.tsv")
    new.write("tests/parts.toml", PARTS.replace("a/console*", "a/renamed"))
    assert "console: no test matches its patterns" in new.run("console", status=1)
