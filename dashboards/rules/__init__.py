"""Generate Prometheus recording and alert rules, for users who want alerts evaluated in Prometheus itself."""
