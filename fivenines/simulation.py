"""``python -m fivenines.simulation``: the name by which earlier releases ran ``tests.simulation`` in a checkout (shell)."""

import runpy

if __name__ == "__main__":
    runpy.run_module("tests.simulation", run_name="__main__", alter_sys=True)
