"""Reading the expiry of a connection's certificates."""

from types import SimpleNamespace

from canary.client.expiry import read_chain


def test_without_the_private_interface_the_servers_own_certificate_is_read():
    info = {"notBefore": "Jan  1 00:00:00 2030 GMT", "notAfter": "Apr  1 00:00:00 2030 GMT"}
    (certificate,) = read_chain(SimpleNamespace(getpeercert=lambda: info, server_hostname="shop.example"))
    assert certificate.warning.detail == "ends at 2030-04-01 00:00 UTC for shop.example"
