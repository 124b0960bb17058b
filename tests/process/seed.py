"""The seed of the random tests. It is fixed unless REDOUBT_SEED repeats a run or `tests/run all` sets REDOUBT_FRESH_SEED.

tests/unit/support/seed.h has the same rule.
"""
import os

SEED = int(os.environ.get("REDOUBT_SEED") or os.environ.get("REDOUBT_FRESH_SEED") or 20261226)
