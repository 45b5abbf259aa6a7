"""An import recognises the services that the file has already."""

import pytest

from tests.fivenines.importing.importer import imported, write, written

URL = "https://shop.example/"


@pytest.mark.parametrize("service", [URL, [URL], [{"get": URL}], {"checks": [URL]}, {"checks": [{"get": URL}]}])
def test_a_renamed_service_is_recognised_however_its_check_is_written(service):
    write({"fivenines.yaml": {"defaults": {"follow": True}, "services": {"renamed": service}}})
    imported({"urls.txt": URL})
    assert written()["services"] == {"renamed": service}
