"""Reads the counters of the marks that base/marks.def lists."""
import pathlib
import re

NAMES = re.findall(r"(?m)^X\((\w+)\)", (pathlib.Path(__file__).resolve().parents[2] / "base" / "marks.def").read_text())


def read(names):
    """Returns the count of each mark, and the host that has passed it last. Only a program inside the simulator can call this."""
    import simulator
    return {name: simulator.read_mark(NAMES.index(name)) for name in names}
