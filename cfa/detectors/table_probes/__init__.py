"""The canary detector: locates failing probes, compares them with server reports and manages their incidents."""
