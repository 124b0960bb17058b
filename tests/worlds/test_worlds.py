"""Runs the worlds that show the known faults. `tests/run all` adds fresh seeds."""
import functools

import pytest

import known
import plan
import runs
from machine import lacks
from seed import IS_LONG, SEED

N_FRESH = 200
FOUND_FIXED_FAULTS = (20016, 20104, 30045, 30062, 50165, 50193, 1011142, 1020195, 1040097, 1060114,
                      3, 29, 41, 64, 573, 82985, 1000669, 1050201, 1082537, 88147, 88152, 88234, 88305, 1088072, 3004336,
                      3005286, 3005326, 2005290)
FOUND_SERVING_FAULTS = (16, 62, 122, 20452, 20785, 30048, 30103, 1000001, 1000016, 1000020, 1000030, 1003314, 1020208,
                        1020305, 1020552, 1030092, 1030123, 1050130, 88074, 88184, 88464, 50120, 2002204, 2003691)


@functools.cache
def world(seed):
    try:
        result = runs.run_world(seed)
    except runs.NoSimulator:
        lacks("the right to create namespaces")
    assert not result.failures(), f"replay with: tests/worlds/run --seed {seed} --logs"
    return result


@pytest.mark.parametrize("fault", known.KNOWN, ids=lambda fault: fault.name)
def test_a_known_fault_still_appears(fault):
    assert any(fault.name in world(seed).known_faults() for seed in fault.seeds), \
        "If the fault is fixed, delete its row in known.py. Otherwise give the row the seeds that tests/worlds/run finds for it."


@pytest.mark.parametrize("seed", FOUND_FIXED_FAULTS)
def test_a_fixed_fault_stays_away(seed):
    assert world(seed).cured


def test_an_undo_that_reports_success_has_been_done():
    """In this world, a primary that was cut off once reported that nothing had to be undone."""
    assert any("UNDONE at" in line for line in world(3000196).trace)


def test_an_undo_warns_of_a_user_that_was_never_acknowledged():
    """In this world, a home that was cut off has backed up a user, and the new home has created another one of that name."""
    trace = world(3003155).trace
    assert any("so try another member's backups first" in line for line in trace) and any("UNDONE at us-west-2" in line for line in trace)


def test_no_refused_caller_gets_in_through_a_deactivation_or_an_undo():
    trace = "\n".join(world(92247).trace)
    assert "SESSIONS ENDED at" in trace and "backup undo secret/app/moved" in trace and "UNDONE at" in trace


def test_a_failover_works_in_a_region_with_an_isolated_node():
    assert "group_no_primary" in world(2004994).cured


def test_status_names_the_wrong_clock_of_a_whole_site():
    result = world(2002058)
    assert "clock_off" in result.cured and not result.known_faults()


def test_the_cure_works_although_two_of_three_clocks_are_wrong():
    assert "clock_off" in world(2003495).cured


@pytest.mark.parametrize("seed", FOUND_SERVING_FAULTS)
def test_a_fixed_fault_of_serving_stays_away(seed):
    assert world(seed).failures() == []


def test_a_seed_gives_the_same_trace_twice():
    first = world(known.KNOWN[0].seeds[0])
    assert len(first.trace) > 50 and first.logs
    (runs.HERE / "checks.py").touch()  # the second run must compile this module again
    assert runs.run_world(first.seed) == first


@pytest.mark.parametrize("first", [SEED, SEED + plan.WITNESS_SEEDS], ids=["block", "next_block"])
def test_no_other_fault_appears(first):
    """One of the two blocks of seeds has a witness."""
    seeds = range(first, first + (N_FRESH if IS_LONG else 4))
    print(f"seeds {seeds[0]} to {seeds[-1]}")
    world(seeds[0])
    assert [failure for result in runs.run_worlds(seeds[1:]) for failure in result.failures()] == []
