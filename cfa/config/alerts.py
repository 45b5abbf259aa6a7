"""Settings that decide when a service pages: the ``cfa.alerts`` section of ``fivenines.yaml``."""

from pydantic import Field

from cfa.config.destinations import Frozen


class AlertSettings(Frozen):
    """The delay before a service pages, and the interval between reminders."""

    page_after_seconds: float | None = Field(
        None,
        ge=0,
        description="How long the service must be down before it pages. If unset, the time is derived from the "
        "service's availability objective.",
    )
    quorum: int | None = Field(
        None,
        ge=1,
        description="How many canary locations must see a failure before the service pages. Defaults to a "
        "majority of the locations.",
    )
    remind_seconds: float | None = Field(
        None,
        ge=0,
        description="The time between repeats of an unacknowledged page. Defaults to one hour; 0 turns repeats off.",
    )


class ServiceAlertSettings(AlertSettings):
    """The alert settings of one service. Those that are not set come from ``cfa.alerts.default``."""

    needs: tuple[str, ...] = Field((), description="The services that this service depends on.")


class Alerts(Frozen):
    """Alert settings for all services, and for individual ones."""

    default: AlertSettings = AlertSettings()
    services: dict[str, ServiceAlertSettings] = Field({}, description="Maps a service to its own alert settings.")
