"""Receive the request counts that programs push as OTLP metrics or by Prometheus remote write."""
