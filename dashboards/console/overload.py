"""The words for a machine that cannot keep up, in the console and the terminal (pure)."""

TITLE = "The machine that runs fivenines cannot keep up"
MEANING = "Figures and pages may be late, and timeouts may be caused by this machine."
REMEDY = "Stop other programs on it, give it more CPU or memory, or probe less often."
