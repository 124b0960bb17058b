"""Controls the simulation in which this program runs. tests/simulator/README.md describes the simulator.

A host is a simulated machine, and has a number. Host 0 runs this program. Times are in seconds."""
import ctypes
import math
import time

PROGRAM = ctypes.CDLL(None)
IS_SIMULATED = hasattr(PROGRAM, "simulator_fingerprint")
NEVER = 2**64 - 1
TIMER_ABSTIME = 1


def nanoseconds(seconds):
    return ctypes.c_uint64(NEVER if seconds == math.inf else round(seconds * 1e9))


def environment(host):
    """Returns the variable that puts a new process on a host."""
    return {"REDOUBT_SIMULATED_HOST": str(host)}


def sleep_until(moment):
    """Wakes exactly at a monotonic time. time.sleep() would round the duration."""
    timespec = (ctypes.c_long * 2)(*divmod(nanoseconds(moment).value, 10**9))
    PROGRAM.clock_nanosleep(time.CLOCK_MONOTONIC, TIMER_ABSTIME, timespec, None)


def set_link(source, target, delay=0.0, is_cut=False):
    """Changes one direction between two hosts."""
    PROGRAM.simulator_set_link(source, target, nanoseconds(delay), is_cut)


def set_clock(host, offset):
    PROGRAM.simulator_set_clock(host, nanoseconds(offset))


def set_disk(host, sync_time=0.0005):
    """With math.inf, every sync hangs until the next call."""
    PROGRAM.simulator_set_disk(host, nanoseconds(sync_time))


def fingerprint():
    """Returns a hash of which thread has run at which time, since the previous call."""
    PROGRAM.simulator_fingerprint.restype = ctypes.c_uint64
    return f"{PROGRAM.simulator_fingerprint():016x}"


def read_mark(number):
    """Returns how often the servers have passed a mark of base/marks.def, and the host that has passed it last."""
    PROGRAM.simulator_read_mark.restype = ctypes.POINTER(ctypes.c_uint * 2)
    return tuple(PROGRAM.simulator_read_mark(number).contents)


class Clock:
    """The wall clock of a host, with the methods of clock.Clock."""

    def __init__(self, host):
        self.host = host

    def move(self, shift):
        set_clock(self.host, shift)

    def environment(self):
        return {}
