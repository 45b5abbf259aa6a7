"""Which replies of mail servers are about the sender."""

import pytest

from cfa.delivery.destinations.mail_replies import is_about_sender, without_addresses


@pytest.mark.parametrize(
    "reply",
    [
        "5.7.1 <sla@example.org>: Sender address rejected: not owned by user alerts@example.org",
        "4.1.8 <sla@example.org>: Sender address rejected: Domain not found",
        "5.7.1 <unknown[192.0.2.1]>: Client host rejected: Access denied",
        "5.7.1 <it@acme.example>: Relay access denied",
        "Verification failed for <sla@example.org>\nNo Such User Here\nSender verify failed",
        "relay not permitted",
        "5.2.252 SendAsDenied; alerts@example.org not allowed to send as sla@example.org",
        "5.2.0 STOREDRV.Submission.Exception:SendAsDeniedException.MapiExceptionSendAsDenied",
        "5.7.60 SMTP; Client does not have permissions to send as this sender",
        "Message rejected: Email address is not verified. The following identities failed the check in region EU-WEST-1",
        "Access denied: User `arn:aws:iam::1:user/mail' is not authorized to perform `ses:SendRawEmail' on resource",
        "The from address does not match a verified Sender Identity.",
        "From header sender domain not verified.",
    ],
)
def test_a_refusal_of_the_sender_is_recognised(reply):
    assert is_about_sender(reply)


@pytest.mark.parametrize(
    "reply",
    [
        "5.1.1 <sender@acme.example>: Recipient address rejected: User unknown in virtual mailbox table",
        "5.1.2 <it@acme.example>: Recipient address rejected: Domain not found",
        "5.4.1 Recipient address rejected: Access denied.",
        "5.1.10 RESOLVER.ADR.RecipientNotFound",
        "Unrouteable address",
        "5.3.4 Message size exceeds fixed limit",
        "5.7.1 Spam message rejected, see https://example.org/sender",
    ],
)
def test_a_refusal_of_one_mailbox_or_mail_is_not_about_the_sender(reply):
    assert not is_about_sender(reply)


def test_only_the_accounts_own_addresses_stay_in_a_reply():
    reply = "<it@acme.example>: not as sla@example.org; nor to ann@acme.example."
    assert without_addresses(reply, apart_from=["sla@example.org"]) == "<***>: not as sla@example.org; nor to ***."
