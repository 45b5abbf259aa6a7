"""Simulation of the bundled store: a virtual-time loop, simulated network and disks, workloads and seeded faults."""
