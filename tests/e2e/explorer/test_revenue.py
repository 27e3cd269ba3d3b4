"""A scenario on real nodes, and what the page "Revenue" shows of it."""

from tests.e2e.harness import lines_of

CUT = "document.documentElement.scrollWidth > window.innerWidth"
CLIPPED = "[...document.querySelectorAll('.table')].some((table) => table.scrollWidth > table.clientWidth)"
SALES = """[...document.querySelectorAll('tbody tr')].filter((row) => row.cells[0].textContent === 'sale')
    .flatMap((row) => [...row.cells].slice(3))"""
SHOWN = """[...document.querySelectorAll('tbody tr')].map((row) => Object.fromEntries(
    [...row.cells].filter((cell) => cell.offsetParent).map((cell) => [cell.dataset.name, cell.textContent])))"""


def test_revenue_page_shows_the_revenue_streams_of_a_completed_scenario(cluster, page, home):
    played = cluster.command("scenario", "run", "art", "--json")
    assert played.returncode == 0, played.stdout + played.stderr
    (answer,) = lines_of(played)
    earned = {row[0]: int(row[1]) / 10**18 for row in answer["accounts"]["coins"]["rows"]}
    assert answer["ok"] is True
    assert (earned["artist Ida"], earned["artist Jon"], earned["collector"], earned["market"]) == (8.225, 3.525, 37.0, 1.25)
    page.open(f"{home}#/revenue")
    page.wait_text("Streams by epoch", "royalty", "market fee")
    # The sales may fall into several epochs.
    page.wait(f"{SALES}.reduce((sum, cell) => sum + (parseFloat(cell.textContent) || 0), 0) === 46.25")
    for width, height in ((390, 844), (1280, 900)):
        page.resize(width, height, is_phone=width == 390)
        assert not page.evaluate(CUT)
        assert not page.evaluate(CLIPPED)
        for row in page.evaluate(SHOWN):
            assert all(row.pop(name) for name in ("Stream", "Contract", "Asset"))
            assert all(name == "This epoch" or name.startswith("Epoch ") for name in row)
            assert set(row.values()) - {"\N{EN DASH}"}, "every row shows a figure"
            assert width > 390 or "\N{EN DASH}" not in row.values()
