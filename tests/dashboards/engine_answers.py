"""The alarm engine's responses for a real evaluator, in the form that the fake alarm engine serves."""

import msgspec

from cfa.engine.evaluator import Evaluator
from cfa.messages.view import incident_view
from cfa.services import history
from cfa.services.board import build_board
from cfa.services.catalogue import ServiceCatalogue
from cfa.services.detail import service_detail
from fivenines_core.wire.fleet import Fleet
from fivenines_core.wire.service_points import Point
from tests.dashboards import sample_locations, samples


def answers_of(evaluator: Evaluator, locations: list[dict] | None = None) -> dict:
    """Return the evaluator's present state. ``locations`` stands in for the ledger's probes by location."""
    catalogue, inventory = ServiceCatalogue(evaluator.config.services), evaluator.config.inventory
    incidents = evaluator.incidents()
    board = build_board(evaluator, catalogue, incidents, evaluator.at)
    views = [
        incident_view(incident, inventory) | {"services": catalogue.services_of(incident), "told": {}}
        for incident in incidents
        if not incident.is_blip
    ]

    def detail(number: int) -> dict:
        blips = [blip for blip in incidents if blip.is_blip and board.names[number] in blip.services]
        return msgspec.to_builtins(service_detail(evaluator, catalogue, board, number, 24, blips=blips))

    def graph(name: str, starts: range) -> dict:
        counts = evaluator.statistics.windows.counts_by_step(catalogue.scopes_of(name), starts).tolist()
        points = [Point(name, 0, start, row[:2]) for start, row in zip(starts, counts, strict=True)]
        own = [incident for incident in incidents if name in catalogue.services_of(incident)]
        spans = history.incident_spans(own, name, starts)
        built = history.build_graph(starts, points, ())
        if board.has_uptime(catalogue.numbers[name]):
            built = history.with_uptime(built, board.calculator.timeline(name), starts)
        return msgspec.to_builtins(msgspec.structs.replace(built, incidents=spans)) | {"locations": locations}

    def graphs(query, now: float) -> dict:
        if "range" in query:
            starts = history.step_starts(query["range"], now)
        else:
            starts = history.steps_between(
                int(query["start"]), min(now, int(query.get("end", now))), now, is_probed=True
            )
        services = {name: graph(name, starts) for name in query.getall("service")}
        return {"start": starts.start, "step": starts.step, "services": services}

    fleet = tuple(sample_locations.healthy(name, evaluator.at, joined=False) for name in inventory.locations)
    return samples.state("well") | {
        "fleet": Fleet(at=evaluator.at, locations=fleet),
        "probes": {entry["location"]: (entry["good"], entry["bad"]) for entry in locations or ()},
        "status": samples.status(at=evaluator.at, time_zone=inventory.time_zone),
        "services": [detail(number) for number in board.order],
        "open": [view for view in views if view["state"] == "open"],
        "closed": [view for view in views if view["state"] == "closed"],
        "history": graphs,
    }
