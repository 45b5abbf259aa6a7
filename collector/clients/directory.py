"""Map a program's reported identity to a configured customer, and limit the customers and resources (pure)."""

from dataclasses import dataclass
from enum import StrEnum

from collector.config.customers import CustomersConfig

OTHER = "other"
"""The name that stands for all customers, or resources, beyond the limit."""
UNNAMED = "unnamed"
"""The customer name for programs that do not identify themselves."""
NAME_LENGTH_MAX = 255


@dataclass(frozen=True, slots=True)
class CustomerIdentity:
    """A customer's name, zone and resource. Unknown values are empty strings."""

    name: str
    zone: str
    resource: str


class IgnoreReason(StrEnum):
    """The reason for not counting an SDK event. The set is closed, because the values are also metric labels."""

    OVERSIZED = "oversized"
    MALFORMED = "malformed"
    VERSION = "version"
    OTHER_TYPE = "other_type"
    OTHER_SERVICE = "other_service"
    BAD_NAME = "bad_name"
    UNKNOWN_CUSTOMER = "unknown_customer"
    FROM_THE_FUTURE = "from_the_future"
    TOO_OLD = "too_old"


class UnknownCustomerError(ValueError):
    """The identity is not an accepted customer. The message is a code: ``unknown_customer`` or ``bad_name``."""


class CustomerDirectory:
    """Resolves identities and learns new names up to the limits. ``overflowed`` counts uses of :data:`OTHER`."""

    def __init__(self, config: CustomersConfig) -> None:
        self._config = config
        self._configured = {alias: customer for customer in config.known for alias in (customer.name, *customer.ids)}
        self._resources: dict[str, set[str]] = {customer.name: {customer.table} for customer in config.known}
        self._cache: dict[tuple[str, str, str], CustomerIdentity] = {}
        self.overflowed = 0

    def resolve_client_id(self, client_id: str) -> CustomerIdentity:
        """Resolve an SDK monitoring client id, which may include a resource: ``orders-service/orders``.

        Surrounding quotes are stripped, because ``docker run --env-file`` leaves them in. See :meth:`resolve`.
        """
        identity = client_id.strip().strip("\"'")
        name, slash, resource = identity.rpartition("/")
        return self.resolve(name, resource) if slash and identity not in self._configured else self.resolve(identity)

    def resolve(self, identity: str, resource: str = "", zone: str = "") -> CustomerIdentity:
        """Return the customer for ``identity``, which may contain slashes. Raises :class:`UnknownCustomerError`."""
        key = (identity, resource, zone)
        customer = self._cache.get(key)
        if customer is None:
            customer = self._find(identity, resource, zone)
            # An identity beyond the limits is not cached, so that ``overflowed`` counts each use.
            if OTHER not in (customer.name, customer.resource) and len(self._cache) < 100_000:
                self._cache[key] = customer
        return customer

    def _find(self, identity: str, resource: str, zone: str) -> CustomerIdentity:
        check_names(identity, resource, zone)
        configured = self._configured.get(identity)
        if configured is not None:
            return CustomerIdentity(
                configured.name,
                zone or configured.zone,
                self._admit_resource(configured.name, resource or configured.table),
            )
        if not self._config.others:
            raise UnknownCustomerError("unknown_customer")
        name = identity or UNNAMED
        if name not in self._resources:
            if len(self._resources) >= self._config.customers_max + len(self._config.known):
                self.overflowed += 1
                return CustomerIdentity(OTHER, "", "")
            self._resources[name] = set()
        return CustomerIdentity(name, zone, self._admit_resource(name, resource))

    def _admit_resource(self, name: str, resource: str) -> str:
        """Register a customer's resource and return its name, or :data:`OTHER` if the customer has too many."""
        resources = self._resources[name]
        if resource in resources or not resource:
            return resource
        if len(resources) >= self._config.tables_max:
            self.overflowed += 1
            return OTHER
        resources.add(resource)
        return resource


def check_names(*names: str) -> None:
    """Raise :class:`UnknownCustomerError` for a name that cannot be stored."""
    for name in names:
        if len(name) > NAME_LENGTH_MAX or not name.isprintable():
            raise UnknownCustomerError("bad_name")
