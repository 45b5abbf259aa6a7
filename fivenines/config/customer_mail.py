"""Parse ``customer_mail``: the server, the sender and the rate of reports and updates for customers (pure)."""

from typing import Annotated, Any, Literal, Self

from pydantic import ConfigDict, Field, field_validator, model_validator

from cfa.config.destinations import SmtpConfig, check_mail_address, is_mail_address
from cfa.config.mail_rate import parse_mail_rate
from fivenines.config.notify import SERVER_KEYS, parse_mail_server
from fivenines_core.model.name_lists import with_bare_addresses
from fivenines_core.model.oauth2_settings import OAuth2
from fivenines_core.model.settings import CaFile, Frozen, Holds, Public, TokenFile

FALLBACK_SENDER = "fivenines@localhost"


class CustomerMail(Frozen):
    """The settings of mail to customers and subscribers (docs/reference/customers.md)."""

    model_config = ConfigDict(serialize_by_alias=True)

    server: Public | None = Field(
        None, description="The mail server, as HOST or HOST:PORT. Defaults to that of the first mail destination."
    )
    sender: Public | None = Field(
        None, alias="from", description="The From address. Defaults to username, if that is a mail address."
    )
    username: str | None = None
    password_file: TokenFile | None = None
    password: Annotated[str | None, Holds.SECRET] = Field(
        None, repr=False, description="The password, as ${NAME}, instead of password_file."
    )
    oauth2: OAuth2 | None = Field(
        None, description="The client credentials with which username logs in, instead of a password."
    )
    security: Literal["starttls", "tls", "plain"] | None = None
    ca_file: CaFile | None = Field(
        None, description="The CA file that verifies the mail server's certificate. Defaults to the system's CAs."
    )
    rate: Public | None = Field(None, description="The most mails to send, such as 14/s, 30/min or 2000/day.")

    @field_validator("sender")
    @classmethod
    def _check_sender(cls, sender: str | None) -> str | None:
        if sender is not None:
            sender = with_bare_addresses(sender)
            check_mail_address(sender, example="status@example.org")
        return sender

    @field_validator("rate")
    @classmethod
    def _check_rate(cls, rate: str | None) -> str | None:
        if rate is not None:
            parse_mail_rate(rate)
        return rate

    @model_validator(mode="after")
    def _check_server(self) -> Self:
        written = [key for key in SERVER_KEYS if getattr(self, key) is not None]
        if self._own_server(FALLBACK_SENDER) is None and written:
            raise ValueError(f"{written[0]} belongs to a mail server; add server: HOST")
        return self

    def engine_settings(self, team_server: SmtpConfig | None) -> dict[str, Any]:
        """Return the values for the alarm engine, given the server through which the team gets its mail."""
        return {
            "own_customer_mail_server": self._own_server(team_server.sender if team_server else FALLBACK_SENDER),
            "customer_mail_sender": self.sender,
            "customer_mail_rate": parse_mail_rate(self.rate) if self.rate else None,
        }

    def _own_server(self, default_sender: str) -> SmtpConfig | None:
        if not self.server:
            return None
        if self.username and is_mail_address(self.username):  # Microsoft 365 lets a login send only as itself
            default_sender = self.username
        sender = self.sender or default_sender
        values = parse_mail_server(self.server) | self.model_dump(include=set(SERVER_KEYS), exclude_none=True)
        # The model needs a recipient, but each mail to a customer names its own.
        return SmtpConfig(**values, sender=sender, recipients=(sender,))
