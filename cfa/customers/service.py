"""Wire the parts that serve customers together (shell)."""

from collections.abc import Callable

from cfa.customers.closing import Closing
from cfa.customers.desk import Desk
from cfa.customers.drafts import Drafts
from cfa.customers.routes import CustomersApi
from cfa.customers.sent import SentReports
from cfa.engine.engine import Engine
from cfa.services.live import LiveUptime
from cfa.state.database import EngineDatabase
from cfa.uptime.terms import TermsHistory


class Customers:
    """The customers of one engine. Load ``sent`` before anything else is used."""

    def __init__(
        self,
        engine: Engine,
        database: EngineDatabase,
        uptime: LiveUptime,
        history: TermsHistory,
        clock: Callable[[], float],
    ) -> None:
        self.sent = SentReports(database)
        self.drafts = Drafts(engine, database, uptime, history, clock)
        desk = Desk(engine.config, self.drafts, self.sent, clock)
        self.closing = Closing(engine.config, history, desk, self.sent, clock)
        self.api = CustomersApi(engine.config, desk, self.closing, clock)
