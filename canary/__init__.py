"""The canary: probes services from one zone as a customer would, and reports the results to a collector."""
