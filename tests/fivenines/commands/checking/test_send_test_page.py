"""The test page of ``config check --ask``."""

from cfa.config import CfaConfig
from fivenines.commands.checking.send_test_page import send_test_pages
from tests.cfa.shell_world import Receiver, serving


async def test_an_address_with_two_names_gets_one_page_that_is_reported_under_both(tmp_path):
    shared, broken = Receiver(), Receiver(status=503)
    async with serving(shared.application()) as url, serving(broken.application()) as other:
        urls = {"shop": url, "ops": other, "blog": url}
        destinations = [{"kind": "webhook", "name": name, "url": each} for name, each in urls.items()]
        config = CfaConfig.model_validate({"destinations": destinations, "data_dir": tmp_path})
        results = await send_test_pages(config, "ann")
    assert [body["status"] for body in shared.got] == ["firing", "resolved"]
    assert [(each.destination, each.error) for each in results] == [("shop", None), ("ops", "HTTP 503"), ("blog", None)]
