"""``python -m benchmarks.traffic_noise``."""

import sys

from benchmarks.traffic_noise.command import main

main(sys.argv[1:])
