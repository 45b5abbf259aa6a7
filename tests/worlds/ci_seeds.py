"""The seeds that CI plays. After a change to the generator, ``python -m tests.worlds --choose`` prints new ones."""

CI_SHARDS = (
    (
        12, 23, 78, 88, 101, 110, 127, 136, 180, 204, 220, 233, 248, 258, 263, 272, 278, 299, 301, 303,
        337, 359, 383, 392, 399, 407, 412, 416, 421, 423, 434, 436, 447, 457, 466, 508, 509, 522, 553, 617,
        628, 639, 643, 649, 659, 669, 679, 681, 689, 702, 707, 720, 740, 801, 830, 857, 886, 898, 910, 924,
        968, 978, 988, 990,
    ),
    (
        40, 47, 51, 58, 61, 62, 94, 103, 112, 130, 135, 139, 169, 179, 183, 213, 243, 260, 261, 267,
        273, 321, 328, 333, 344, 377, 382, 401, 409, 472, 482, 492, 496, 499, 504, 526, 563, 593, 599, 600,
        612, 613, 620, 633, 644, 652, 653, 656, 690, 768, 769, 779, 812, 842, 850, 862, 904, 909, 943, 944,
        949, 976, 989, 998,
    ),
)  # fmt: skip

CI_TRAFFIC_SEEDS = (
    4, 18, 28, 33, 34, 61, 68, 74, 83, 86, 91, 92, 99, 100, 129, 130, 132, 137, 146, 152, 155, 157, 160, 165, 183,
)  # fmt: skip
"""Together they test every rule about traffic. ``python -m tests.worlds --traffic --choose --seeds 200`` picks them."""

CI_WRITERS_SEEDS = (1, 2, 8, 16, 18, 27)
"""A late writer, timeouts, a partial repair, two stalls, and a second failure."""

CI_MISSING_SEEDS = (0, 2, 5, 6, 8, 11, 18, 46)
"""A refusal, one after failures, a stop, a crash, a rollback, an outage that is learned of late, our own network, and a
refusal whose tenant is seen to recover after the service."""

CI_ORDINARY_SEEDS = (0, 3, 7, 9, 10, 13, 15)
"""A dead host, a lock-out, a failure after a quota, a second host, an overload, a resolve, and a 403 after a quota."""
