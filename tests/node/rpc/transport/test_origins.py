"""A node serves local pages, the pages that it lists, its explorer, extensions and programs, and no other web page."""

import pytest

from node.config import load_config
from node.rpc.transport.app import RpcRouter
from node.rpc.transport.exchange import HttpError
from node.rpc.transport.origins import LOGGED_ORIGINS_MAX, OriginGuard
from primitives.errors import InvalidConfig
from primitives.settings.origins import DEFAULT_ORIGINS, NO_ORIGINS, ORIGINS_MAX
from tests.node.rpc.fake import Client

CALL = {"jsonrpc": "2.0", "id": 1, "method": "eth_chainId"}
APP = "https://app.example"
OTHER_APP = "http://other-app.example:3000"
LOCAL = ("http://localhost:5173", "https://localhost", "http://127.0.0.1:3000", "http://[::1]:3000", "http://app.localhost:3000")
EXTENSIONS = ("chrome-extension://abcdefgh", "moz-extension://0a1b-2c3d", "safari-web-extension://0A1B-2C3D")
STRANGERS = (
    *("https://news.example", "http://other.example:9100", "http://node.example:9101", "http://app.example", f"{APP}.news.example"),
    *("http://localhost.news.example", "http://notlocalhost", "http://127.0.0.1.news.example", "http://192.168.1.5:5173"),
    *("null", "file://", "ipfs://bafyabc", "localhost", "*", ""),
)
ALLOW = b"access-control-allow-origin"


def make_client(allowed):
    client = Client()
    origins = OriginGuard(allowed, 9100)
    client.app = RpcRouter(client.node, version="t", allowed_hosts=["node.example"], observe=client.observer, origins=origins)
    return client


async def is_served(client, origin, host="node.example:8545"):
    """Return whether a page is served. Its preflight, its request without a preflight, and its WebSocket must agree."""
    headers = {b"host": host.encode(), b"origin": origin.encode()}
    preflight = await client.http("OPTIONS", headers=headers)
    response = await client.post(CALL, headers=headers)
    try:
        client.app.websocket(headers, "/", client.connection)
    except HttpError as refusal:
        message = refusal.message
    else:
        assert (preflight.status, response.status) == (204, 200)
        assert preflight.headers[ALLOW] == response.headers[ALLOW] in (origin.encode(), b"*")
        return True
    assert "--allow-origin" in message
    for refused in (preflight, response):
        assert (refused.status, refused.body.decode().strip(), ALLOW in refused.headers) == (403, message, False)
    return False


@pytest.mark.parametrize(
    ("allowed", "pages"),
    [
        (DEFAULT_ORIGINS, LOCAL),
        (NO_ORIGINS, ()),
        ((APP,), (APP,)),
        ((APP, OTHER_APP, "localhost"), (*LOCAL, APP, OTHER_APP)),
        ((APP, "*"), (*LOCAL, APP, OTHER_APP, *STRANGERS)),
    ],
)
async def test_only_allowed_pages_and_extensions_are_served(allowed, pages):
    client = make_client(allowed)
    served = [origin for origin in (*EXTENSIONS, *LOCAL, APP, OTHER_APP, *STRANGERS) if await is_served(client, origin)]
    assert served == [*EXTENSIONS, *pages]
    assert (await client.post(CALL)).status == 200


async def test_router_allows_only_local_pages_by_default():
    client = Client()
    assert (await is_served(client, LOCAL[0]), await is_served(client, APP)) == (True, False)


@pytest.mark.parametrize(
    ("origin", "host"),
    [
        pytest.param("http://node.example:8545", "node.example:8545", id="JSON-RPC port"),
        pytest.param("http://node.example:9100", "node.example:8545", id="metrics port"),
        pytest.param("http://127.0.0.1:9100", "127.0.0.1:8545", id="metrics port that Compose publishes"),
        pytest.param("http://10.0.0.1:18545", "10.0.0.1:18545", id="remapped port"),
        pytest.param("http://[fd00::1]:9100", "[fd00::1]:8545", id="IPv6"),
        pytest.param("https://node.example", "node.example", id="HTTPS proxy"),
        pytest.param("https://node.example", "node.example:443", id="HTTPS proxy that adds its port"),
        pytest.param("https://node.example:8443", "node.example:8443", id="HTTPS proxy on another port"),
    ],
)
async def test_explorer_is_served_at_every_address_of_the_node(origin, host):
    assert await is_served(make_client(NO_ORIGINS), origin, host)


async def test_other_pages_cannot_read_the_health():
    response = await Client().http("GET", "/health", headers={b"origin": APP.encode()})
    assert ALLOW not in response.headers


async def test_log_says_how_to_allow_each_of_the_first_rejected_origins(caplog):
    client = Client()
    origins = [f"https://{number}.example" for number in range(LOGGED_ORIGINS_MAX + 1)]
    for origin in origins:
        assert not await is_served(client, origin)
    assert [message.partition("--allow-origin ")[2].split()[0] for message in caplog.messages] == origins[:-1]


@pytest.mark.parametrize("allowed", [NO_ORIGINS, DEFAULT_ORIGINS, (OTHER_APP, "localhost")])
async def test_advice_keeps_the_present_origins_and_only_the_log_lists_them(caplog, allowed):
    headers = {b"origin": APP.encode()}
    body = (await make_client(allowed).post(CALL, headers=headers)).body
    assert [part.split()[0] for part in caplog.messages[0].split("--allow-origin ")[1:]] == [APP, *allowed]
    assert b"each origin that it allows now" in body
    assert body == (await Client().post(CALL, headers=headers)).body


async def test_malformed_origin_is_not_quoted():
    assert b"reboot" not in (await Client().post(CALL, headers={b"origin": b"https://a.example;reboot"})).body


def load(tmp_path, line, variable=None):
    path = tmp_path / "node.toml"
    path.write_text(f'genesis = "g"\ndata_dir = "d"\nnode_key = "k"\n{line}')
    return load_config(path, {} if variable is None else {"SHARDNET_ALLOW_ORIGIN": variable}).allow_origin


@pytest.mark.parametrize(
    ("text", "origins"), [("", ()), ("*", ("*",)), ("https://App.example:443/", (APP,)), (f"{APP}, localhost,{APP}", (APP, "localhost"))]
)
def test_setting_is_a_text_a_list_or_a_variable(tmp_path, text, origins):
    assert load(tmp_path, f'allow_origin = "{text}"') == origins
    assert load(tmp_path, f'allow_origin = ["{text}"]') == origins
    assert load(tmp_path, f'allow_origin = "{OTHER_APP}"', text) == origins
    assert load(tmp_path, "") == ("localhost",)


@pytest.mark.parametrize(
    ("value", "remedy"),
    [
        ('"null"', "is not an origin"),
        ('["https://*.example"]', "is not an origin"),
        ("true", "must be a list of texts"),
        ("[1]", "must be a list of texts"),
        pytest.param(str([f"https://{number}.example" for number in range(ORIGINS_MAX + 1)]), "list fewer", id="too many"),
    ],
)
def test_bad_setting_is_rejected(tmp_path, value, remedy):
    with pytest.raises(InvalidConfig, match=remedy):
        load(tmp_path, f"allow_origin = {value}")
