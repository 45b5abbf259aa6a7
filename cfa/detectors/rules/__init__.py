"""Detectors with fixed rules: certificates, replication lag, the archive and the monitor's own health."""
