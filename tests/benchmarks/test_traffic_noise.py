"""The benchmark of noise from traffic measures what it says."""

import gzip
import json

import pytest

from benchmarks.traffic_noise.command import main
from benchmarks.traffic_noise.generated import generate_sites
from benchmarks.traffic_noise.plants import TINY, Plant, plant_outages
from benchmarks.traffic_noise.replay import replay
from benchmarks.traffic_noise.scores import History, Message, detect
from benchmarks.traffic_noise.traces import HOUR


def write_folder(folder, rows):
    source = {"kind": "real", "seconds": 3 * HOUR, "sample_seconds": 10}
    (folder / "sources.json").write_text(json.dumps({"shop": source}))
    (folder / "shop.csv.gz").write_bytes(gzip.compress("\n".join(["sample,part,requests,failed", *rows]).encode()))
    return str(folder)


@pytest.mark.slow
def test_a_site_without_errors_pages_only_for_its_plant(tmp_path, capsys):
    main([write_folder(tmp_path, [f"{sample},0,20,0" for sample in range(1_080)])])
    figures = json.loads(capsys.readouterr().out.splitlines()[-1])
    expected = {"pages_per_week": 0, "messages_per_week": 0, "not_ok_percent": 0, "planted": 1, "paged": 1}
    assert expected.items() <= figures.items()
    assert expected.items() <= figures["traces"]["shop"]["workbook"].items()


@pytest.mark.slow
def test_the_fast_replay_sends_the_same_messages_as_the_whole_evaluator():
    planted, _ = plant_outages(generate_sites(1)[0].head(9_000), seed=1)
    history = replay(planted)
    assert history.pages
    assert history.not_ok_at
    assert history == replay(planted, is_exact=True)


@pytest.mark.parametrize(("named_part", "delay_seconds"), [(3, 40), (4, None)])
def test_a_page_that_would_have_come_anyway_counts_only_if_it_names_the_planted_part(named_part, delay_seconds):
    history = History(60, [Message(640, is_page=True, parts=frozenset({named_part}))])
    assert detect(Plant(TINY, since=600, failed=20, part=3), history, history).delay_seconds == delay_seconds


@pytest.mark.parametrize("rows", [["0,0,x,0"], ["0,0,1,2"], ["0,-1,1,0"], ["1080,0,1,0"], ["0,0,1,0", "0,0,2,0"]])
def test_bad_counts_are_refused_with_the_name_of_their_file(tmp_path, capsys, rows):
    with pytest.raises(SystemExit, match="2"):
        main([write_folder(tmp_path, rows)])
    assert "shop.csv.gz" in capsys.readouterr().err
