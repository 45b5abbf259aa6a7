"""The pause between two requests is kept only where a service asks for it."""

import pytest

from cfa.delivery.destinations.apprise_plugin import Plugin
from cfa.delivery.destinations.by_apprise import import_apprise


@pytest.mark.parametrize("declared_as", ["nothing", "attribute", "property"])
def test_a_services_own_pause_is_kept_even_if_it_equals_the_default(declared_as):
    """Ntfy's pause is such a property, which cannot be set."""
    library = import_apprise()
    default = library.NotifyBase.request_rate_per_sec

    class Service(library.NotifyBase):
        protocol = "service"

    if declared_as == "attribute":
        Service.request_rate_per_sec = default
    if declared_as == "property":
        Service.request_rate_per_sec = property(lambda _: default)
    service = Service(host="chat.example")
    Plugin(library, service, "service://chat.example", "")
    assert service.request_rate_per_sec == (0 if declared_as == "nothing" else default)
