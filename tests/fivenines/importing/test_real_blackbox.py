"""The same targets, healthy and broken, get the same verdicts from blackbox_exporter and from its imported file."""

import asyncio
import contextlib
from pathlib import Path

import aiohttp
import pytest
from aiohttp import web

from fivenines.commands.checking.probe_once import run_checks
from fivenines.config import load
from tests.canary.world import HOST, certificate, dns_server
from tests.dashboards.peers import program
from tests.fivenines.importing.blackbox_jobs import job
from tests.fivenines.importing.importer import imported
from tests.ports import free_port
from tests.processes import end_async

pytestmark = [pytest.mark.peer, pytest.mark.slow]
TRUSTED = {"tls_config": {"ca_file": "tls/cert.pem"}}
SMTP = [
    {"expect": r"^220 (\S+)", "send": "EHLO ${1}"},
    {"expect": "^250-STARTTLS", "send": "STARTTLS"},
    {"expect": "^220", "starttls": True},
    {"send": "NOOP"},
    {"expect": "^250 secure$"},
]
QUERY = {"query_name": HOST, "query_type": "A"}


def header(name, pattern, **keys):
    return [{"header": name, "regexp": pattern, **keys}]


def records(**rules):
    return QUERY | {"validate_answer_rrs": {f"fail_if_{key}_regexp": [pattern] for key, pattern in rules.items()}}


CASES = [  # the prober, its settings, the healthy targets, the broken ones
    ("http", {}, ["{web}/200", "http://{web}/204", "{web}/hops/10"], ["{web}/404", "{web}/hops/11", "{web}/to/500", "{closed}"]),
    ("http", {"valid_status_codes": [302, 401], "follow_redirects": False}, ["{web}/to/500", "{web}/401"], ["{web}/200"]),
    ("http", {"no_follow_redirects": True}, ["{web}/200"], ["{web}/to/200"]),
    ("http", {"method": "HEAD"}, ["{web}/200"], ["{web}/503"]),
    ("http", {"fail_if_body_not_matches_regexp": ["^up", "[[:digit:]]$"]}, ["{web}/200?text=up1"], ["{web}/200?text=up1%0A", "{web}/200?text=1"]),
    ("http", {"fail_if_body_matches_regexp": ["(?i)error"]}, ["{web}/200?text=fine"], ["{web}/200?text=ERROR"]),
    ("http", {"fail_if_header_not_matches": header("X-Cache", "^HIT$")}, ["{web}/200?cache=HIT"], ["{web}/200?cache=MISS", "{web}/200"]),
    ("http", {"fail_if_header_not_matches": header("X-Cache", "HIT", allow_missing=True)}, ["{web}/200", "{web}/200?cache=HIT"], ["{web}/200?cache=MISS"]),
    ("http", {"fail_if_header_matches": header("X-Cache", "MISS")}, ["{web}/200?cache=HIT"], ["{web}/200?cache=MISS", "{web}/200"]),
    ("http", {"method": "POST", "body": "a\nb", "headers": {"Host": "shop"}, "basic_auth": {"username": "u", "password": "pass"}}, ["{web}/login"], []),
    ("http", {"method": "POST", "body": "a\nb", "headers": {"Host": "shop"}}, [], ["{web}/login"]),
    ("http", {}, [], ["https://{secure}/200"]),
    ("http", {"tls_config": {"insecure_skip_verify": True}}, ["https://{secure}/200"], ["https://{secure}/500", "https://{web}/200"]),
    ("http", TRUSTED | {"fail_if_not_ssl": True}, ["https://{secure}/200"], ["{web}/200"]),
    ("http", TRUSTED | {"fail_if_ssl": True}, ["{web}/200"], ["https://{secure}/200"]),
    ("http", {"tls_config": {"ca_file": "tls/cert.pem", "server_name": "other.test"}}, [], ["https://{secure}/200"]),
    ("tcp", {}, ["{web}"], ["{closed}"]),
    ("tcp", TRUSTED | {"tls": True}, ["{secure}"], ["{web}"]),
    ("tcp", {"tls": True}, [], ["{secure}"]),
    ("tcp", TRUSTED | {"query_response": SMTP}, ["{mail}"], ["{busy}"]),
    ("tcp", {"query_response": SMTP}, [], ["{mail}"]),
    ("dns", QUERY, ["{dns}"], ["{servfail}"]),
    ("dns", {"query_name": "empty.test", "transport_protocol": "tcp"}, ["{dns}"], ["{servfail}"]),
    ("dns", QUERY | {"valid_rcodes": ["SERVFAIL"]}, ["{servfail}"], ["{dns}"]),
    ("dns", records(not_matches=r"\tA\t127\.77\.", none_matches=r"\.2$", all_match=r"127\.", matches=r"\.9$"), ["{dns}"], []),
    ("dns", records(not_matches=r"\.2$"), [], ["{dns}"]),
    ("dns", records(none_matches=r"\.9$"), [], ["{dns}"]),
    ("dns", records(all_match=r"\.2$"), [], ["{dns}"]),
    ("dns", records(matches=r"\.2$"), [], ["{dns}"]),
]  # fmt: skip


async def respond(request):
    match request.path.split("/")[1:]:
        case ["hops", left]:
            return web.Response(status=302, headers={"Location": f"/hops/{int(left) - 1}" if left != "1" else "/200"})
        case ["to", status]:
            return web.Response(status=302, headers={"Location": f"/{status}"})
        case ["login"]:
            sent = (request.host, request.headers.get("Authorization"), await request.text())
            return web.Response(status=200 if sent == ("shop", "Basic dTpwYXNz", "a\nb") else 401)
    headers = {"X-Cache": request.query["cache"]} if "cache" in request.query else {}
    return web.Response(status=int(request.path[1:]), text=request.query.get("text"), headers=headers)


def mail_server(context, greeting):
    async def serve(reader, writer):
        with contextlib.closing(writer), contextlib.suppress(OSError):
            writer.write(greeting)
            if greeting.startswith(b"220") and await reader.readline() == b"EHLO mail.test\n":
                writer.write(b"250-mail.test\r\n250-STARTTLS\r\n")
                await reader.readline()
                writer.write(b"220 ready\r\n")
                await writer.start_tls(context)
                await reader.readline()
                writer.write(b"250 secure\r\n")

    return serve


async def start_targets(stack):
    context, _ = certificate(Path("tls"), days=60, hosts=("127.0.0.1",))
    ports = {name: free_port() for name in ("web", "secure", "mail", "busy", "closed")}
    runner = web.ServerRunner(web.Server(respond))
    await runner.setup()
    stack.push_async_callback(runner.cleanup)
    await web.TCPSite(runner, "127.0.0.1", ports["web"]).start()
    await web.TCPSite(runner, "127.0.0.1", ports["secure"], ssl_context=context).start()
    for name, greeting in (("mail", b"220 mail.test\r\n"), ("busy", b"421 busy\r\n")):
        stack.callback((await asyncio.start_server(mail_server(context, greeting), "127.0.0.1", ports[name])).close)
    for name, mode in (("dns", "ok"), ("servfail", "servfail")):
        server = await stack.enter_async_context(dns_server())
        server.mode, ports[name] = mode, server.port
    return {name: f"127.0.0.1:{port}" for name, port in ports.items()}


async def exporter_verdicts(probes):
    address = f"127.0.0.1:{free_port()}"
    process = await asyncio.create_subprocess_exec(
        program("prometheus-blackbox-exporter", "blackbox_exporter"), "--config.file=blackbox.yml",
        f"--web.listen-address={address}", stderr=asyncio.subprocess.DEVNULL,
    )  # fmt: skip
    try:
        async with aiohttp.ClientSession() as session:

            async def verdict(module, target):
                while process.returncode is None:
                    with contextlib.suppress(aiohttp.ClientConnectorError):
                        async with session.get(
                            f"http://{address}/probe", params={"module": module, "target": target}
                        ) as response:
                            return "\nprobe_success 1" in await response.text()
                    await asyncio.sleep(0.05)
                pytest.fail("blackbox_exporter refused its configuration")

            return [await verdict(*probe) for probe in probes]
    finally:
        await end_async(process)


async def test_both_give_the_same_verdicts():
    async with contextlib.AsyncExitStack() as stack:
        addresses = await start_targets(stack)
        modules = {f"m{index}": {"prober": case[0], case[0]: case[1]} for index, case in enumerate(CASES)}
        expected = {
            (module, target.format(**addresses)): target in healthy
            for module, (_, _, healthy, broken) in zip(modules, CASES, strict=True)
            for target in (*healthy, *broken)
        }
        jobs = [job(module, target, scrape_timeout="1m") for module, target in expected]
        report = imported({"blackbox.yml": {"modules": modules}, "prometheus.yml": {"scrape_configs": jobs}})
        assert [check for check in report["checks"] if check["status"] != "same"] == []
        config = load(None)
        results = await run_checks(config.canary.checks, config.canary)
        assert dict(zip(expected, await exporter_verdicts(expected), strict=True)) == expected
        assert dict(zip(expected, (result.passed for result in results), strict=True)) == expected
