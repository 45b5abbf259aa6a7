"""An optional pair of alarm engines, in which the standby follows the active one and takes over from it."""
