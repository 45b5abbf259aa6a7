"""Try the account that mails customers, without sending a mail, for ``fivenines config check --ask`` (shell)."""

import msgspec

from cfa.config import CfaConfig
from cfa.delivery.destinations.private_ca import private_ca_advice
lazy from cfa.delivery.customer_mail.connection import MailConnection


class MailAccountResult(msgspec.Struct, frozen=True):
    """The result for the account; ``error`` is None if the server has accepted the login and the sender."""

    sender: str
    error: str | None = None


async def check_customer_mail(config: CfaConfig) -> MailAccountResult | None:
    """Try the account, or return None if nothing is mailed to customers and ``customer_mail`` is not set."""
    server = config.customer_mail_server
    is_set = config.has_own_customer_mail_server or config.customer_mail_sender
    if server is None or not (is_set or config.customers):
        return None
    failure = await MailConnection(server).try_account()
    if failure is None:
        return MailAccountResult(server.sender)
    return MailAccountResult(server.sender, failure.problem + private_ca_advice(failure.problem))
