"""Settings that decide when a service pages: the ``cfa.alerts`` section of ``fivenines.yaml``."""

from pydantic import Field

from cfa.config.destinations import Frozen


class AlertSettings(Frozen):
    """When a service pages, and how often the page is repeated."""

    page_after_seconds: float | None = Field(
        None, ge=0, description="how long it must be down before it pages; none: follows from the objective"
    )
    quorum: int | None = Field(None, ge=1, description="how many locations must see a failure; none: most of them")
    remind_seconds: float | None = Field(
        None, ge=0, description="time between repeats of an unacknowledged page; 0: off; none: one hour"
    )


class ServiceAlertSettings(AlertSettings):
    """The alert settings of one service. Those that are not set come from ``cfa.alerts.default``."""

    needs: tuple[str, ...] = Field((), description="the services that it depends on")


class Alerts(Frozen):
    """Alert settings for all services, and for individual ones."""

    default: AlertSettings = AlertSettings()
    services: dict[str, ServiceAlertSettings] = Field({}, description="alert settings of individual services")
