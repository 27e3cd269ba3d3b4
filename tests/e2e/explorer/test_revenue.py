"""What the page "Revenue" shows of a scenario on real nodes, and of payments in tokens."""

from eth_abi import encode

from node.rpc.revenue import PAID
from tests.e2e.harness import lines_of
from tests.shardnet.dev.support import running

CUT = "document.documentElement.scrollWidth > window.innerWidth"
CLIPPED = "[...document.querySelectorAll('.table')].some((table) => table.scrollWidth > table.clientWidth)"
SALES = """[...document.querySelectorAll('tbody tr')].filter((row) => row.cells[0].textContent === 'sale')
    .flatMap((row) => [...row.cells].slice(3))"""
SHOWN = """[...document.querySelectorAll('tbody tr')].map((row) => Object.fromEntries(
    [...row.cells].filter((cell) => cell.offsetParent).map((cell) => [cell.dataset.name, cell.textContent])))"""
AMOUNTS = "[...document.querySelectorAll('tbody .num')].map((one) => one.textContent).sort().join('; ')"
PAYEE = b"\xaa" * 20
PAYEE_CODE = f"0x60405f5f375f5f5f7f{PAID.hex()}60405fa4"
"""Code that emits `Paid` with the token and the amount in its calldata."""
WITHOUT_SHARD_1 = """{
  const send = window.fetch, error = { code: -32000, message: 'shard 1 is not hosted by this node' };
  window.fetch = async (url, options) => {
    if (!options?.body) return send(url, options);
    if (String(url).endsWith('/shard/1')) return Response.json(JSON.parse(options.body).map(({ id }) => ({ id, error })));
    const responses = await (await send(url, options)).json();
    for (const { result } of responses) if (result?.streams) result.missing = ['0x1'];
    return Response.json(responses);
  };
}"""
"""A script that makes the node look as if no peer ran shard 1."""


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


def test_token_amounts_use_the_decimals_of_the_token_or_raw_units_if_they_are_unknown(clean_page):
    coin, only_on_shard_1, silent, ambiguous = (f"0x{byte * 20}" for byte in ("00", "b1", "b2", "b3"))
    with running() as dev:
        dev("anvil_setCode", f"0x{PAYEE.hex()}", PAYEE_CODE)
        for token, shard, decimals in ((only_on_shard_1, 1, 6), (ambiguous, 0, 6), (ambiguous, 1, 8)):
            dev("anvil_setCode", token, f"0x60{decimals:02x}5f5260205ff3", shard=shard)
        for token, amount in ((coin, 10**18), (ambiguous, 400), (silent, 300), (only_on_shard_1, 2_500_000)):
            dev.send(PAYEE, 0, encode(["address", "uint256"], [token, amount]))
        clean_page.open(f"{dev.info['explorer']}#/revenue")
        clean_page.wait(f"{AMOUNTS} === '1; 2.5; 300 units; 400 units'")
        clean_page.open("about:blank")


def test_token_amounts_keep_their_decimals_while_another_shard_is_unreachable(clean_page):
    token = "0x" + "b1" * 20
    with running() as dev:
        dev("anvil_setCode", f"0x{PAYEE.hex()}", PAYEE_CODE)
        dev("anvil_setCode", token, "0x60065f5260205ff3")
        dev.send(PAYEE, 0, encode(["address", "uint256"], [token, 2_500_000]))
        script = clean_page.send("Page.addScriptToEvaluateOnNewDocument", source=WITHOUT_SHARD_1)["identifier"]
        clean_page.open(f"{dev.info['explorer']}#/revenue")
        clean_page.wait_text("These shards are not counted")
        clean_page.send("Page.removeScriptToEvaluateOnNewDocument", identifier=script)
        clean_page.wait(f"{AMOUNTS} === '2.5'")
        clean_page.open("about:blank")
