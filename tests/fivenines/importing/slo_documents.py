"""Builds the documents of Sloth, Pyrra and OpenSLO."""


def rate(selector):
    return f"sum(rate({selector}[{{{{.window}}}}]))"


def events(errors, total, name="served", **more):
    return {"name": name, "objective": 99.95, "sli": {"events": {"error_query": errors, "total_query": total}}, **more}


def raw(query):
    return {"name": "served", "objective": 99.95, "sli": {"raw": {"error_ratio_query": query}}}


def sloth(*slos, service="shop"):
    return {"version": "prometheus/v1", "service": service, "slos": list(slos)}


def pyrra(indicator, name="shop", window="30d"):
    spec = {"target": "99.95", "window": window, "indicator": indicator}
    return {
        "apiVersion": "pyrra.dev/v1alpha1",
        "kind": "ServiceLevelObjective",
        "metadata": {"name": name},
        "spec": spec,
    }


def openslo(version="v1", objective=(), **spec):
    spec = {"service": "shop", "objectives": [{"target": 0.9995, **dict(objective)}], **spec}
    return {"apiVersion": f"openslo/{version}", "kind": "SLO", "metadata": {"name": "served"}, "spec": spec}


def indicator(kind="Prometheus", **queries):
    sources = {key: {"metricSource": {"type": kind, "spec": {"query": query}}} for key, query in queries.items()}
    return {"spec": {"ratioMetric": {"counter": True, **sources}}}
