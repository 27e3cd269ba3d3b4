"""The checks of pasted commands can fail, and accept the remedies that they suggest."""

from collections.abc import Callable, Iterator

import pytest

from tests.shardnet.pasting.extraction import in_help, in_markdown, in_other_source, in_python
from tests.shardnet.pasting.hazards import hazards

CORRECTIONS = {
    "make up  # starts it": "make up 'a # b' c#d",
    "# Start it\nmake up": "cat <<END\n# Start it (now)?\nEND\nmake up",
    "pip install shardnet[test]": "[ -d . ] && pip install 'shardnet[test]'",
    "curl http://localhost/api?module=contract": 'curl "http://localhost/api?module=contract" $?',
    "shardnet up --allowed-hosts *": r"shardnet up --allowed-hosts \*",
    "shardnet call sold(uint256)": "shardnet call 'sold(uint256)'",
    "shardnet backup b (after down)": "(umask 077; shardnet backup $((2 * 3)))",
    'make "$(shardnet call [1,2])"': 'make "$(shardnet call "[1,2]")"',
    'shardnet send "hello!"': "shardnet send 'hello!'",
    "shardnet send hello!there": "shardnet send hello!",
    "shardnet init =new": "shardnet init '=new' a==b",
    'image=a; docker run "$image:latest"': 'image=a; docker run "${image}:latest" $image:8545',
    'name=ab; make "$name[1]"': 'name=ab; make "${name}[1]"',
    "image=a; cat <<END\n$image:latest\nEND": "cat <<'END'\n$image:latest\nEND",
    'flags="--nodes 1"\nshardnet up $flags': 'up() { shardnet up --nodes 1 "$@"; }\nup',
    "all=$(echo 0 1); for n in $all; do make $n; done": "for n in $(echo 0 1); do make $n; done",
    "path=out\nmake up": "folder=out\nmake up path=out",
    "status=$(shardnet status)": "state=$(shardnet status)",
    "shardnet trace <HASH>": "shardnet trace HASH </dev/null >/dev/null",
    'curl -d {"a":1,"b":2}': """curl -d '{"a":1,"b":2}'""",
    "shardnet dev --derivation-path m/44'/60'/0'/0/": '''shardnet dev --derivation-path "m/44'/60'/0'/0/"''',
}


@pytest.mark.parametrize(("wrong", "right"), CORRECTIONS.items())
def test_hazard_is_found_and_its_remedy_is_accepted(wrong: str, right: str) -> None:
    assert hazards(wrong)
    assert hazards(right) == []


@pytest.mark.parametrize(
    ("extract", "text"),
    [
        (in_markdown, "- Start:\n\n  ```sh\n  make up # now\n  ```\n"),
        (in_markdown, "```console\n$ shardnet call \\\n  sold()\n```\n"),
        (in_markdown, "Run `.venv/bin/pip install\nshardnet[test]`."),
        (in_markdown, "| `--allow-origin *` | any |"),
        (in_help, "  Example: shardnet up   (or: make up)"),
        (in_help, "  Example: shardnet up\n  Then: shardnet trace <HASH>"),
        (in_help, "ARGS are values such as 1.5ether or\n[1,2]. More."),
        (in_python, 'print("no tests: run pip install shardnet[test], and retry")'),
        (in_python, 'print(f"shardnet simulate --seed {seed}  # replays it")'),
        (in_python, """print(f"run {own_command(f'restore {layout.folder}')}")"""),
        (in_python, 'own_command(f"restore {target}")'),
        (in_python, 'own_command(f"node --config {layout.config(node)}")'),
        (in_python, 'print(f"run chmod 600 {path}")'),
        (in_python, 'place.command(f"send --to {token} settle(bytes32)")'),
        (in_other_source, 'h("code", null, `cast rpc evm_mine --rpc-url ${url}`)'),
    ],
)
def test_hazard_is_found_wherever_commands_are_shown(extract: Callable[[str], Iterator[str]], text: str) -> None:
    assert any(map(hazards, extract(text)))
