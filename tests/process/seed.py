"""The seed and the length of the random tests. The seed is fixed unless REDOUBT_SEED repeats a run or the tier all sets REDOUBT_FRESH_SEED.

tests/unit/support/seed.h has the same rule.
"""
import os

SEED = int(os.environ.get("REDOUBT_SEED") or os.environ.get("REDOUBT_FRESH_SEED") or 20261226)
IS_LONG = "REDOUBT_FRESH_SEED" in os.environ  # `tests/run all` gives some tests more rounds than CI does
