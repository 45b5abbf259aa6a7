"""Name in a message the deployments that came shortly before its page (pure)."""

from cfa.messages.description import Situation
from fivenines_core.model.deployment_wording import time_in_incident

MAX_DEPLOYMENTS = 3


def deployment_sentences(situation: Situation) -> list[str]:
    """Return a sentence for each of the incident's deployments. Beyond a few, one more sentence counts the others."""
    incident = situation.incident
    if incident.is_retracted:  # nothing has failed
        return []
    sentences = [
        f"{situation.names([each.service])} {each.version} was deployed at {situation.time(each.at)}, "
        f"{time_in_incident(each, incident)}."
        for each in incident.deployments[:MAX_DEPLOYMENTS]
    ]
    if others := incident.deployments[MAX_DEPLOYMENTS:]:
        sentences.append(f"Also deployed: {situation.names([each.service for each in others])}.")
    return sentences
