"""The canary's DNS, TCP, TLS and HTTP client, which times each step of an attempt and classifies its outcome."""
