"""PromQL label matchers that select a service's counters."""

import pytest

from collector.config.selector import format_matchers, match_all, parse_matchers, parse_selector


@pytest.mark.parametrize(
    ("text", "code", "holds"),
    [
        ('code="500"', "500", True),
        ('code!="500"', "500", False),
        ('code=~"5.."', "503", True),
        ('code=~"5"', "503", False),  # a pattern matches all of the value
        ('code!~"2..|3.."', "404", True),
        ("code=~'5..'", "500", True),
        ("code=~`5\\d\\d`", "500", True),
        ('code=~"5\\\\d\\\\d"', "500", True),
        ('code=~"5\\d\\d"', "500", True),  # Prometheus refuses this escape; what is meant is clear
        ('{ code =~ "5.." , }', "500", True),
        ('code=~"5..", method="GET"', "500", False),  # all of them must hold
        ('method=""', "500", True),  # a label that is missing has no value
    ],
)
def test_labels_match_as_in_promql(text: str, code: str, holds: bool) -> None:
    assert match_all(parse_matchers(text), {"code": code}) is holds


def test_a_counter_is_named_with_or_without_matchers() -> None:
    """Matchers are written as they were read."""
    assert parse_selector("shop_requests_total") == ("shop_requests_total", ())
    name, only = parse_selector(' shop:requests{method!="OPTIONS", route="a\\"b"} ')
    assert (name, format_matchers(only)) == ("shop:requests", 'method!="OPTIONS",route="a\\"b"')


@pytest.mark.parametrize(
    "text", ["code=5..", 'code=="5"', "5..", 'code=~"5.."; x="y"', 'code=~"5..', 'code="5" method="x"']
)
def test_a_mistake_is_answered_with_an_example(text: str) -> None:
    with pytest.raises(ValueError, match=r'in quotes, such as code=~"5\.\."'):
        parse_matchers(text)


def test_a_pattern_that_python_would_read_differently_is_refused() -> None:
    with pytest.raises(ValueError, match="is not a regular expression"):
        parse_matchers('code=~"5("')
    with pytest.raises(ValueError, match=r"write \\d"):
        parse_matchers('code=~"5[[:digit:]]+"')


@pytest.mark.parametrize(
    "text", ["rate(shop_requests_total[5m])", "shop requests", "", '{code="5"}', "shop_requests_total[5m]"]
)
def test_an_invalid_counter_name_is_rejected_with_an_example(text: str) -> None:
    with pytest.raises(ValueError, match="write shop_requests_total, or"):
        parse_selector(text)
