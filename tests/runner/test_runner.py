"""tests/run with real CMake, ctest, pytest and cmocka, on a small project whose tests pass, fail, skip and run late on demand."""
import itertools
import os
import pathlib
import re

import pytest

from small_project import Project


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


@pytest.fixture
def tiered(project):
    project.define("suite_test(a/quick COMMAND true RELEASE quick DEV full PACKAGES small)",
                   "suite_test(a/full COMMAND true RELEASE full TSAN full PACKAGES browser)",
                   "suite_test(a/all COMMAND true RELEASE all PACKAGES chart)",
                   "if(REDOUBT_FUZZ)", "suite_test(a/live COMMAND true CLANG all)", "endif()")
    return project


def test_each_tier_adds_tests_and_packages(tiered):
    assert tiered.run().endswith("1 passed, 0 failed, 0 skipped\n")
    assert tiered.ran() == ["quick, release: a/quick"] and tiered.installed() == {"small"}
    assert not (tiered.folder / "build-dev").exists()
    rest = ["full, release: a/full", "full, dev: a/quick", "full, tsan: a/full"]
    tiered.run("full", "--rest")
    assert tiered.ran() == rest and tiered.installed() == {"small", "browser", "lld"}
    tiered.run("all")
    assert tiered.ran() == ["quick, release: a/quick", *rest, "all, release: a/all", "all, clang: a/live"]


def test_selections(tiered):
    tiered.run("-R", "a/full")
    assert tiered.ran() == ["release: a/full"] and tiered.installed() == {"browser"}
    tiered.run("-R", "live")
    assert tiered.ran() == ["clang: a/live"]
    tiered.run("full", "-R", "a/quick")
    assert tiered.ran() == ["quick, release: a/quick", "full, dev: a/quick"]
    tiered.run(REDOUBT_TEST_PRESETS="tsan")
    assert tiered.ran() == ["full, tsan: a/full"]
    tiered.run("-R", "a/all", REDOUBT_TEST_PRESETS="dev tsan")
    assert tiered.ran() == ["dev: a/all", "tsan: a/all"]


def test_background_tests_have_a_low_priority_and_leave_slots_to_the_others(project):
    processors = len(os.sched_getaffinity(0))
    script = project.write("compute", '#!/bin/sh\necho "begin-$(nice)" >>runs\nuntil grep -q other runs; do sleep 0.1; done\necho end >>runs\n')
    other = project.write("other", "#!/bin/sh\nsleep 1\necho other >>runs\n")
    project.define(*(f"suite_test(a/background_{i} COMMAND sh {script} RELEASE quick BACKGROUND)" for i in range(2 * processors + 1)),
                   f"suite_test(a/other COMMAND sh {other} RELEASE quick FIRST)")
    project.run()
    runs = project.runs()
    assert max(itertools.accumulate((run != "end") - (run == "end") for run in runs if run != "other")) <= processors
    assert set(runs) == {f"begin-{min(os.nice(0) + 8, 19)}", "other", "end"}


def test_three_suites_run_at_once_and_no_compiler_beside_them(project):
    script = project.write("work", '#!/bin/sh\necho "+$1" >>runs\nsleep 0.5\necho "-$1" >>runs\n')
    kinds = {"suite": "SUITES 1", "alone": "SUITES 3", "compiler": "COMPILES"}
    project.define(*(f"suite_test(a/{kind}_{i} COMMAND sh {script} {kind} RELEASE quick {kinds[kind]})"
                     for i, kind in enumerate(["suite"] * 3 + ["alone", "compiler"] + ["suite"] * 3)))
    assert project.run().endswith("8 passed, 0 failed, 0 skipped\n")
    running, seen = [], set()
    for event in project.runs():
        (running.append if event[0] == "+" else running.remove)(event[1:])
        seen.add(" ".join(running))
    assert seen == {"", "suite", "suite suite", "suite suite suite", "alone", "compiler"}


def test_a_former_release_is_built_before_any_test_runs(project):
    project.write("tests/process/releases.py", "import sys\nopen('runs', 'a').write(sys.argv[1] + ' ')\n")
    project.define_pytest("def test_it(): count('it')", options="RELEASE quick RELEASES 0.2.0 0.1.0")
    project.run()
    assert project.runs() == ["0.1.0", "0.2.0", "it"]


def test_mistakes_are_named(tiered):
    tiered.write("tests/parts.toml", "")
    assert "no test matches" in tiered.run("-R", "nothing", status=1)
    assert "there is no tier or part 'unit'" in tiered.run("unit", status=2)
    assert "names 'asan'" in tiered.run(status=1, REDOUBT_TEST_PRESETS="asan")


def test_a_failure_does_not_end_the_run(project):
    project.define("suite_test(a/bad COMMAND false RELEASE quick)", "suite_test(a/good COMMAND true DEV full)")
    assert re.search(r"Failed:\n  a/bad \(quick, release\)\n    kept: \S+\n1 passed, 1 failed, 0 skipped\n$", project.run("full", status=1))


def test_the_summary_repeats_the_cause_of_a_failure(project):
    project.define_pytest("@pytest.fixture\ndef tape(): print('noise\\n' * 50); raise OSError('no tape ' * 99)\ndef test_it(tape): pass")
    summary = project.run(status=1)
    assert "OSError: no tape" in summary and "test_it.py::test_it" in summary and "noise" not in summary and len(summary) < 1000
    project.define('suite_test(a/bad COMMAND sh -c "seq 100 && false" RELEASE quick)')
    assert re.findall(r"\| (\d+)", project.run(status=1)) == [str(number) for number in range(93, 101)]


def test_a_broken_build_fails_and_only_chosen_programs_are_built(project):
    project.define_cmocka("this is no C;", more=["suite_test(a/good COMMAND true RELEASE full)"])
    assert "Failed:\n  quick, release: the build failed\n1 passed, 1 failed" in project.run("full", status=1, REDOUBT_TEST_PRESETS="release")
    project.run("-R", "a/good")


@pytest.mark.parametrize("language", ["python", "c"])
def test_skips_are_named_and_fail_the_higher_tiers(project, language):
    def define(is_failing):
        if language == "python":
            project.define_pytest(f"def test_one(): pytest.skip('no tape drive')\ndef test_two(): assert not {is_failing}")
        else:
            project.define_cmocka('skip_because("no tape drive");', f"assert_false({int(is_failing)});")
    define(False)
    assert re.search(r"Skipped:\n  \w+/it \(quick, release\): \S*it\.\w+:\d+: no tape drive\n0 passed, 0 failed, 1 skipped\n$", project.run())
    assert "no tape drive\n0 passed, 1 failed" in project.run("full", status=1, REDOUBT_TEST_PRESETS="release")
    project.run(status=1, CI="true")
    define(True)
    assert "no tape drive\nFailed:" in project.run(status=1)


@pytest.mark.parametrize("language", ["python", "c"])
@pytest.mark.parametrize("crowded, alone, status", [(3, 1, 0), (3, 3, 1), (0, 1, 1)], ids=["late-in-a-crowd", "always-late", "too-fast"])
def test_a_missed_time_limit_is_measured_again_alone(project, language, crowded, alone, status):
    if language == "python":
        project.define_pytest(f"def test_it(): assert_duration({crowded} if 'REDOUBT_CROWDED' in os.environ else {alone}, 2, 'it', at_least=1)")
    else:
        project.define_cmocka(f'assert_duration(getenv("REDOUBT_CROWDED") ? {crowded} : {alone}, 1, 2);')
    summary = project.run(status=status)
    assert summary.partition("Failed:")[0].count(" took 3") == (1 if crowded == 3 else 0) and f"{1 - status} passed, {status} failed" in summary


def test_a_failed_case_keeps_its_folders_and_the_summary_has_the_logs(project):
    project.define_pytest("""
def serve(name):
    with evidence.temporary(name) as folder:
        (folder / 'node.log').write_text('level=info event=noise\\nlevel=warn event=slow n=1\\nlevel=warn event=slow n=2\\nlevel=error event=disk\\n')
@pytest.fixture(scope='module')
def shared():
    with evidence.temporary('shared') as folder:
        yield folder
def test_before(shared): serve('before')
def test_it(shared, tmp_path): serve('during'); (tmp_path / 'file').touch(); assert False
def test_after(shared): serve('after')""")
    summary = project.run(status=1)
    folder = pathlib.Path(re.search(r"kept: (.*)", summary)[1])
    assert sorted(path.name[:6] for path in folder.iterdir()) == ["during", "output", "shared", "tmp"]
    assert list(folder.glob("tmp/test_it0/file")) and "assert False" in (folder / "output.txt").read_text()
    assert re.findall(r"\| during\w+/node.log: (.*)", summary) == ["level=error event=disk", "level=warn event=slow n=2"]


def test_a_passing_run_leaves_nothing_and_a_hung_test_keeps_its_folder(project):
    project.define_pytest("def test_it(tmp_path): (evidence.create('node') / 'file').touch()")
    project.run()
    assert not list(project.temporary.iterdir())
    project.define_pytest("def test_it(): evidence.create('node'); count('it'); time.sleep(99)", options="RELEASE quick TIMEOUT 8")
    folder = pathlib.Path(re.search(r"kept: (.*)", project.run(status=1))[1])
    assert list(folder.glob("node*")) and project.runs() == ["it"]


@pytest.mark.parametrize("failing, n_runs, status", [([1], 3, 0), ([1, 2], 2, 1), ([1, 3], 3, 1)], ids=["flaky", "fails-alone", "fails-at-last"])
def test_a_failed_process_test_is_repeated_alone_twice(project, failing, n_runs, status):
    project.define_pytest(f"def test_it():\n    n = count('it')\n    assert ('REDOUBT_CROWDED' in os.environ) == (n == 1)\n"
                          f"    assert n not in {failing}, 'too early'")
    summary = project.run(status=status)
    assert len(project.runs()) == n_runs and ("Flaky:" in summary) == (status == 0) and ("Failed:" in summary) == (status == 1)
    assert "AssertionError: too early" in summary and pathlib.Path(re.search(r"kept: (.*)", summary)[1], "output.txt").exists()


def test_a_repetition_runs_only_the_cases_that_can_have_caused_the_failure(project):
    project.define_pytest("@pytest.fixture(scope='module')\ndef shared(): return []\ndef test_a(): count('a')\n"
                          "def test_b(shared): count('b'); shared.append(1)\ndef test_c(shared): count('c'); assert not shared\n"
                          "def test_d(shared): count('d')")
    assert "it was repeated alone, and failed" in project.run(status=1)
    assert project.runs() == ["a", "b", "c", "d", "b", "c"]


NEVER_REPEATED = {  # the first run of each case fails, and a second one would pass
    "sanitizer": "(evidence.create('n') / 'n.log').write_text('==1==ERROR: AddressSanitizer: heap-use-after-free'); raise ConnectionError",
    "restarted-node": "(evidence.create('n') / 'dev.log').write_text('redoubt: us-east-1 ended (signal 11)'); raise ConnectionError",
    "crashed-command": "assert subprocess.run(['sh', '-c', 'ulimit -c 0; kill -SEGV $$']).returncode == 0",
    "history": "raise type('Violation', (AssertionError,), {})('stale read')",
    "wrong-value": "assert {'SecretString': 'old'}['SecretString'] == 'new'",
    "missing-secret": "raise RuntimeError('An error occurred (ResourceNotFoundException)')",
    "no-error": "pytest.raises(KeyError, int)",
    "hidden-by-the-clean-up": "exec('try: assert 0, \"lost a write\"\\nfinally: raise TimeoutError')",
    "marked": "request.node.add_marker(pytest.mark.never_repeated('a simulation')); raise TimeoutError",
}


@pytest.mark.parametrize("kind", NEVER_REPEATED)
def test_evidence_of_a_real_fault_is_never_repeated(project, kind):
    project.define_pytest(f"def test_flaky(): assert count('flaky') > 1\n"
                          f"def test_it(request):\n    if count('it') == 1:\n        {NEVER_REPEATED[kind]}")
    summary = project.run(status=1)
    assert project.runs() == ["flaky", "it"] and re.findall(r"final: (\w+)", summary) == ["test_it"]


def test_only_process_tests_are_repeated(project):
    project.define_pytest("def test_it(): assert count('it') > 1", name="sim/it")
    project.run(status=1)
    assert project.runs() == ["it"]


def test_slow_cases_get_sanitizers_only_in_all(project):
    mark = "@pytest.mark." + "slow"  # written in parts, or CMake would split this file too
    project.define_pytest(f"def test_fast(): pass\n{mark}\ndef test_slow(): pass", options="DEV full")
    project.run("all")
    assert project.ran() == ["full, release: process/it.slow", "full, dev: process/it", "all, dev: process/it.slow"]


def test_marked_cases_run_in_their_tier_and_only_all_has_a_fresh_seed(project):
    mark = "@pytest.mark." + "tier_"  # written in parts, or CMake would split this file too
    project.define_pytest("def note(name): open('seen', 'a').write(f'{name} {SEED}\\n')\ndef test_quick(): note('quick')\n"
                          f"{mark}full\ndef test_full(): note('full')\n{mark}all\ndef test_all(): note('all')")
    for tier in ("quick", "full", "all"):
        project.run(tier, REDOUBT_TEST_PRESETS="release")
    fresh = re.search(r"REDOUBT_FRESH_SEED=(\d+)", project.output)[1]
    assert (project.folder / "seen").read_text().splitlines() == [
        "quick 20261226", "quick 20261226", "full 20261226", f"quick {fresh}", f"full {fresh}", f"all {fresh}"]
