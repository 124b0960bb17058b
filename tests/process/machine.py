"""What some tests ask of the machine besides packages: root's rights, network namespaces, mounts, many open files, programs of others."""
import pytest


def lacks(what):
    """Skips a test that this machine cannot run. tests/run names every skip, and counts it as a failure in the tiers full and all."""
    __tracebackhide__ = True  # pytest then reports the caller's line
    pytest.skip(f"this machine lacks {what}")
