"""The bundled store on simulated disks, networks and clocks."""
