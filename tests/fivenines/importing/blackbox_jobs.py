"""Sample Prometheus jobs for the blackbox exporter."""

PASS_TARGET = [
    {"source_labels": ["__address__"], "target_label": "__param_target"},
    {"source_labels": ["__param_target"], "target_label": "instance"},
    {"target_label": "__address__", "replacement": "127.0.0.1:9115"},
]


def job(module, *targets, **keys):
    static = {"static_configs": [{"targets": list(targets)}]} if targets else {}
    return {"job_name": module, "metrics_path": "/probe", "params": {"module": [module]}, "relabel_configs": PASS_TARGET} | static | keys  # fmt: skip
