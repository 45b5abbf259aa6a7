"""An operator's action for a group does what it does for the group's members at that time."""

import contextlib
import json
import shlex

import pytest

from tests.cfa.customers.closed_month import closed_month
from tests.fivenines.commands.at_closed_month import run

pytestmark = pytest.mark.slow

TITLE = '<b>R&D</b>, "Ü" =1+1'
GROUP = shlex.quote(TITLE)
SCOPE = shlex.quote(f"group={TITLE}")


async def regroup(site, **groups):
    token = site.config_file.with_name("job.token")
    token.write_text("a-token-that-is-long-enough")
    job = {"every": "24h", "grace": "1h", "token_file": str(token)}
    services = site.settings["services"] | {"backup": {"heartbeat": job}}
    await site.restart(services={name: own | {"group": groups[name]} for name, own in services.items()})


@contextlib.asynccontextmanager
async def grouped(folder):
    async with closed_month(folder) as site:
        await regroup(site, api=TITLE, shop=TITLE, backup="Jobs")
        yield site


async def as_json(site, line):
    return json.loads((await run(site, f"{line} --json")).stdout)


async def test_a_silence_and_a_window_follow_their_group(tmp_path):
    async with grouped(tmp_path) as site:
        listed = (await site.call("GET", "/v1/groups"))["groups"]
        assert listed == [{"title": TITLE, "services": ["api", "shop"]}, {"title": "Jobs", "services": ["backup"]}]
        silence = await as_json(site, f"silence add --scope {SCOPE} --for 1h")
        window = await as_json(site, f"maintenance add --scope {SCOPE} --for 1h --exclude")
        by_api = await site.call("POST", "/v1/maintenance", {"by": "a", "scope": {"group": TITLE}, "for_seconds": 60})
        assert silence["scope"] == window["scope"] == by_api["scope"] == {"service": "api,shop"}
        assert silence["groups"] == window["groups"] == {TITLE: ["api", "shop"]}
        assert await as_json(site, "ledger exclude --list") == [], "the ledger's copy could not follow the group"

        await regroup(site, api="Jobs", shop=TITLE, backup="Jobs")
        assert [each["scope"] for each in await as_json(site, "silence list")] == [{"service": "shop"}]
        assert f"group {TITLE}" in (await run(site, "silence list")).stdout.replace("group=", "group ")


async def test_an_unknown_group_is_refused_and_never_means_all(tmp_path):
    async with grouped(tmp_path) as site:
        times = f"--from '{site.month.name}-21 10:15' --to 11:40 --reason r --yes"
        for command in (
            "silence add --scope group=jobs --for 1h",
            "maintenance add --scope group=jobs --for 1h --exclude",
            f"downtime record --group jobs {times}",
            f"downtime idle --group jobs {times}",
            f"incidents exclude {site.shared.id} --group jobs --reason r --yes",
            f"ledger exclude --group jobs --start '{site.month.name}-21 10:15' --end 11:40 --reason r",
        ):
            assert "no group 'jobs'; did you mean 'Jobs'?" in (await run(site, command, status=2)).stderr
        assert "name the services" in (await run(site, f"downtime idle {times}", status=2)).stderr
        await run(site, f"incidents exclude {site.shared.id} --group Jobs --reason r --yes", status=2)
        await run(site, "silence add --scope group=Jobs --scope service=api --for 1h", status=2)
        assert await as_json(site, "downtime list") == await as_json(site, "ledger exclude --list") == []


async def test_recording_and_excluding_for_a_group_change_the_figures_as_for_its_members(tmp_path):
    async with grouped(tmp_path) as site:

        async def figures():
            return {name: row["lines"] for name, row in (await site.rows()).items()}

        untouched = await figures()
        record = f"downtime record --from '{site.month.name}-21 10:15' --to 11:40 --reason r --yes"
        for name in ("api", "shop"):
            await run(site, f"{record} {name}")
        one_by_one = await figures()
        assert one_by_one != untouched
        for each in await as_json(site, "downtime list"):
            await run(site, f"downtime undo {each['id']} --yes")
        await run(site, f"{record} --group {GROUP} --group Jobs")
        assert await figures() == one_by_one

        await regroup(site, api="Jobs", shop=TITLE, backup="Jobs")
        assert await figures() == one_by_one

        span = f"--start '{site.month.name}-21 10:00' --end 12:00"
        tried = await run(site, f"ledger exclude --group Jobs --group {GROUP} {span} --reason r")
        assert "for service api,backup,shop" in tried.stdout
        downtime = {name: [line["downtime_seconds"] for line in lines] for name, lines in (await figures()).items()}
        assert downtime == {name: [line["downtime_seconds"] for line in lines] for name, lines in untouched.items()}

        exclude = f"incidents exclude {site.of_everybody.id} --group Jobs --reason r --yes"
        assert [each["service"] for each in (await as_json(site, exclude))["exclusions"]] == ["api"]
        assert (await as_json(site, f"{exclude} --undo"))["exclusions"] == []
