"""Settings that no longer exist are refused in a user's file, but not in the copies that an earlier ``up`` has saved."""

import json

import pytest

from fivenines.config import ConfigError, parse
from fivenines.config.origin import NO_COMPONENT
from fivenines.embedded.resolved import GIVEN, RESOLVED, load_resolved, read_resolved, save

COUNTER = {"scrape": "10.0.1.5:9090", "total": "requests_total", "bad": 'code=~"5.."'}


def test_saved_settings_open_with_the_dead_ones_in_them(tmp_path):
    given = parse(json.dumps({"state_dir": str(tmp_path), "services": {"shop": {"counters": COUNTER}}}), "a.yaml")
    save(tmp_path, given, given.model_copy(update={"cfa": given.cfa.model_copy(update={"port": 1234})}))
    for path in (tmp_path / GIVEN, tmp_path / RESOLVED):
        settings = json.loads(path.read_text())
        settings["cfa"] |= {"zones": ["az1"], "endpoints": ["standard"]}
        settings["collector"]["service_counters"][0]["asked"] = ["/health"]
        path.write_text(json.dumps(settings))
    assert read_resolved(given).cfa.port == 1234


def test_a_damaged_copy_is_refused_by_its_name(tmp_path):
    (tmp_path / RESOLVED).write_text('{"cfa": ')
    with pytest.raises(ConfigError, match=RESOLVED):
        load_resolved(tmp_path, NO_COMPONENT)


@pytest.mark.parametrize("name", ["zones", "endpoints"])
def test_a_dead_setting_in_the_users_file_is_named(name):
    with pytest.raises(ConfigError, match=rf"a\.yaml:1: cfa\.{name}: "):
        parse(f"cfa: {{{name}: [a]}}", "a.yaml")
