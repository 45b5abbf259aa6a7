"""A destination with an untrusted certificate names the setting that helps."""

import ssl

import pytest

from cfa.config import CfaConfig
from cfa.delivery.destinations.private_ca import private_ca_advice
from fivenines.commands.checking.send_test_page import send_test_pages
from tests.cfa.mail_server import certificate
from tests.site import site


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["webhook", "slack", "smtp", "apprise"])
async def test_an_unknown_ca_names_its_remedy(tmp_path, kind):
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(*certificate(tmp_path))
    with site(tls) as receiver:
        mail = {"sender": "a@example.org", "recipients": ["b@example.org"], "security": "tls"}
        settings = {
            "webhook": {"url": receiver.url()},
            "slack": {"url": receiver.url()},
            "smtp": {"smtp": mail | {"host": "127.0.0.1", "port": receiver.port}},
            "apprise": {"url": f"jsons://127.0.0.1:{receiver.port}/"},
        }
        config = CfaConfig(data_dir=tmp_path, destinations=[{"kind": kind} | settings[kind]])
        (result,) = await send_test_pages(config, "ann")
    assert result.error.endswith("SSL_CERT_FILE" if kind == "apprise" else "set ca_file")


def test_another_ca_is_no_remedy_for_an_expired_certificate():
    assert not private_ca_advice("certificate verify failed: certificate has expired")
