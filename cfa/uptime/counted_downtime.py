"""Say when two sources see the same fault (pure)."""

SAME_FAULT_FACTOR = 1.5
