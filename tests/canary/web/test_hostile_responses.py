"""Oversized, nested and damaged responses cost a canary little memory and time."""

import subprocess
import sys
from pathlib import Path

import pytest

PROGRAM = """
import gzip, resource, sys, time, zlib
from canary.web.charset import decode_body
from canary.web.content_coding import decompress
from canary.web.cookies import CookieJar
from fivenines_core.model.http_urls import split_url

MIB = 1 << 20

def unpacked(body, coding="gzip"):
    try:
        return len(decompress(body, coding, MIB))
    except ValueError:
        return "refused"

def kept(lines):
    jar, target = CookieJar(), split_url("http://shop.test/")
    jar.store(lines, target, time.time())
    return len(jar.for_request(target, time.time()))

bomb = gzip.compress(bytes(16 * MIB)) * 60
resource.setrlimit(resource.RLIMIT_AS, (256 * MIB, 256 * MIB))
began = time.process_time()
print(eval(sys.argv[1]), time.process_time() - began)
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("work", "expected"),
    [
        ("unpacked(bomb) > MIB", "True"),
        ("unpacked(gzip.compress(bomb)) == len(bomb)", "True"),
        ("unpacked(gzip.compress(b'') * 50_000)", "refused"),
        ("unpacked(bomb[:10] + b'x' * MIB)", "refused"),
        ("unpacked(zlib.compress(bytes(2 * MIB)), 'deflate') > MIB", "True"),
        ("len(decode_body(b'charset=utf-32 ' + bytes([255]) * MIB, '')) > MIB", "True"),
        ("kept([f'a{number}=1' for number in range(15_000)])", "150"),
        ("kept(['a=' + 'x' * 300_000])", "0"),
        ("kept(['a=1' + ';' * 300_000])", "1"),
        ("kept(['a=1; Domain=' + ' ' * 300_000])", "1"),
        ("kept(['a=1; Max-Age=' + '9' * 300_000])", "1"),
        ("kept(['a=1; Expires=1 Jan 2000' + ' ' * 300_000 + '!'])", "1"),
    ],
)
def test_hostile_input_is_dealt_with_quickly_under_a_cap_on_memory(work, expected):
    output = subprocess.check_output(
        [sys.executable, "-c", PROGRAM, work], cwd=Path(__file__).parents[3], text=True, timeout=60
    )
    result, cpu_seconds = output.split()
    assert result == expected
    assert float(cpu_seconds) < 0.5
