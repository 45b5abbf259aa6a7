"""Build the OpenAPI 3.1 description from the table of routes and their types (pure)."""

import re
from functools import cache
from http import HTTPStatus
from typing import Any

from cfa.api.openapi.routes import ROUTES, ApiRoute
from cfa.api.openapi.schemas import build_schemas
from cfa.api.openapi.shapes import Error

JSON = "application/json"
_SCHEMES = {
    "read_token": {"type": "http", "scheme": "bearer", "description": "The content of `cfa.read_token_file`"},
    "operator_token": {"type": "http", "scheme": "bearer", "description": "The content of `cfa.operator_token_file`"},
    "pair_token": {"type": "http", "scheme": "bearer", "description": "The content of `cfa.pair.token_file`"},
    "session": {"type": "apiKey", "in": "header", "name": "Authorization", "description": "`Session SESSION`"},
}
_SECURITY: dict[str, list[dict[str, list[str]]]] = {
    "anyone": [],
    "reader": [{}, {"read_token": []}, {"operator_token": []}, {"session": []}],
    "operator": [{"operator_token": []}, {"session": []}],
    "user": [{"operator_token": []}, {"session": []}],
    "operator token": [{"operator_token": []}],
    "standby": [{"pair_token": []}],
}
"""The credentials for each kind of access, of which any one is enough. In OpenAPI, ``{}`` makes them optional."""


@cache
def describe() -> dict[str, Any]:
    """Return the body of ``GET /v1/openapi.json``."""
    used = [kind for route in ROUTES for kind in (route.response, route.pending, route.body, *route.query.values())]
    kinds = [Error, *(kind for kind in used if not isinstance(kind, str))]  # a string is a media type, without a schema
    schemas, components = build_schemas(kinds)
    schema_of = dict(zip(kinds, schemas, strict=True))
    paths: dict[str, dict[str, Any]] = {}
    for route in ROUTES:
        method, path = route.request.split()
        paths.setdefault(path, {})[method.lower()] = _operation(route, schema_of)
    return {
        "openapi": "3.1.0",
        "info": {
            "title": "fivenines alarm engine",
            "summary": "The API of an active engine. A standby serves only a part of it.",
            "version": "1",
            "description": "Times are UTC epoch seconds. Later releases may add fields, and values of enumerations.",
        },
        "paths": paths,
        "components": {"schemas": components, "securitySchemes": _SCHEMES},
    }


def _operation(route: ApiRoute, schema_of: dict[Any, Any]) -> dict[str, Any]:
    in_path = [
        {"name": name, "in": "path", "required": True, "schema": {"type": "string"}}
        for name in re.findall(r"{(\w+)}", route.request)
    ]
    in_query = [
        {"name": name, "in": "query", "required": name == route.required, "schema": schema_of[kind]}
        for name, kind in route.query.items()
    ]
    responses = dict.fromkeys(_error_statuses(route), Error) | dict.fromkeys(route.statuses, route.response)
    if route.pending:
        responses[202] = route.pending
    return {
        "operationId": "_".join(re.findall(r"\w+", route.request.lower().replace("/v1", ""))),
        "summary": route.summary,
        "security": _SECURITY[route.access],
        "parameters": in_path + in_query,
        **({"requestBody": {"required": True, "content": _content(route.body, schema_of)}} if route.body else {}),
        "responses": {
            str(status): {"description": HTTPStatus(status).phrase, "content": _content(responses[status], schema_of)}
            for status in sorted(responses)
        },
    }


def _content(kind: Any, schema_of: dict[Any, Any]) -> dict[str, Any]:
    """Describe a body. ``kind`` is the type of its JSON, or else a media type."""
    if not isinstance(kind, str):
        return {JSON: {"schema": schema_of[kind]}}
    if kind.startswith("text/"):
        return {kind: {"schema": {"type": "string"}}}
    # A client generator drops a response unless it knows one of its media types.
    file = {"schema": {"type": "string", "format": "binary"}}
    return {kind: file, "application/octet-stream": file}


def _error_statuses(route: ApiRoute) -> set[int]:
    """Return the route's own error statuses, and those that follow from its form."""
    statuses = {503, *route.errors}
    if route.query:
        statuses.add(400)
    if "{" in route.request:
        statuses.add(404)
    if route.body:
        statuses |= {408, 413, 415, 422}
    if route.access != "anyone":
        statuses |= {401, 403, 421}
    if route.access in ("operator", "operator token") and not route.request.startswith("GET"):
        statuses |= {409, 422, 429}
    return statuses
