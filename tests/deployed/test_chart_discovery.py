"""The chart grants the rights that `discover` needs, and no others."""

from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.deployed.chart import configuration, helm_template, pod_of, render
from tests.deployed.control_plane import Object
from tests.deployed.kubernetes_guide import values

pytestmark = pytest.mark.peer("helm")
RULES = [
    {"apiGroups": ["networking.k8s.io"], "resources": ["ingresses"], "verbs": ["list"]},
    {"apiGroups": ["gateway.networking.k8s.io"], "resources": ["httproutes"], "verbs": ["list"]},
]
EVERYWHERE = "{domains: [example.org]}"
IN_SHOP = "{domains: [example.org], namespaces: [shop]}"
OTHER_CLUSTER = "{domains: [example.org], server: 'https://other.example'}"


def discovering(entries: str) -> dict[str, Any]:
    return values() | {"config": f"discover: {{kubernetes: {entries}}}"}


def accounts_with_a_token(objects: dict[str, Object]) -> dict[str, str]:
    pods = {name: pod_of(one) for name, one in objects.items() if one["kind"] == "StatefulSet"}
    return {name: pod["serviceAccountName"] for name, pod in pods.items() if pod["automountServiceAccountToken"]}


@pytest.mark.parametrize("chosen", [values(), discovering(OTHER_CLUSTER)])
def test_unless_this_cluster_is_discovered_there_are_no_rights_and_no_token(chosen: dict[str, Any]) -> None:
    objects = render(chosen)
    assert not [name for name in objects if "Role" in name or "ServiceAccount" in name]
    assert accounts_with_a_token(objects) == {}


@pytest.mark.parametrize(
    ("entries", "kind", "namespaces"),
    [
        (EVERYWHERE, "ClusterRole", [None]),
        (f"[{IN_SHOP}, {EVERYWHERE}]", "ClusterRole", [None]),
        (f"[{IN_SHOP}, {OTHER_CLUSTER}]", "Role", ["shop"]),
        (f"[{IN_SHOP}, {{domains: [example.net], namespaces: [blog, shop]}}]", "Role", ["shop", "blog"]),
    ],
)
def test_the_centre_may_list_routes_where_it_looks(entries: str, kind: str, namespaces: list[str | None]) -> None:
    from kubernetes_validate import validate

    done = helm_template(discovering(entries), "--namespace", "watch", "--show-only", "templates/discovery.yaml")
    account, *granted = yaml.safe_load_all(done.stdout)
    roles = [one for one in granted if "rules" in one]
    bindings = [one for one in granted if "subjects" in one]
    assert [role["metadata"].get("namespace") for role in roles] == namespaces
    for role, binding in zip(roles, bindings, strict=True):
        assert (role["kind"], role["rules"]) == (kind, RULES)
        assert (binding["kind"], binding["metadata"]) == (f"{kind}Binding", role["metadata"])
        assert binding["roleRef"]["name"] == role["metadata"]["name"] == "mon-discovery-watch"
        assert binding["subjects"] == [
            {"kind": "ServiceAccount", "name": account["metadata"]["name"], "namespace": "watch"}
        ]
        validate(role, "1.34", strict=True)
        validate(binding, "1.34", strict=True)


def test_only_the_centre_gets_the_token_and_it_needs_no_written_service(tmp_path: Path) -> None:
    objects = render(discovering(EVERYWHERE))
    assert accounts_with_a_token(objects) == {"StatefulSet/mon-centre": "mon-centre"}
    assert "ServiceAccount/mon-centre" in objects
    (entry,) = configuration(objects, tmp_path).discovery_entries
    assert entry.domains == ("example.org",)


def test_an_existing_account_gets_the_rights() -> None:
    objects = render(discovering(IN_SHOP) | {"centre": {"serviceAccountName": "mine"}}, "--namespace", "watch")
    assert accounts_with_a_token(objects) == {"StatefulSet/mon-centre": "mine"}
    assert objects["RoleBinding/mon-discovery-watch"]["subjects"][0]["name"] == "mine"
    assert not [name for name in objects if name.startswith("ServiceAccount/")]


def test_a_variable_in_the_namespaces_is_refused() -> None:
    done = helm_template(discovering("{domains: [example.org], namespaces: ['${TEAM}']}"))
    assert done.returncode != 0
    assert "without variables" in done.stderr
