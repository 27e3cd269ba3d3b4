"""The error of a failed script hides the secrets in its arguments."""

import pytest

from shardnet.client.scripts.forge import ForgeScript, _failure
from shardnet.testing.scripts import script_call

KEY = "0x" + "5e17" * 16
NUMBER = int(KEY, 16)
PHRASE = "debate float dust phrase sea antenna similar turkey admit pioneer call flock"
PUBLIC = f"0x{'11' * 20}, {10**18}, {2**256 - 1}"
KEY_FORMS = (KEY[2:], str(NUMBER))


@pytest.mark.parametrize(
    ("call", "secrets"),
    [
        (["run(uint256)", KEY], KEY_FORMS),
        (["run(uint256[])", f"[{NUMBER},1]"], KEY_FORMS),
        (["run(string)", PHRASE], (PHRASE,)),
        (script_call("run(address,uint256,uint256,uint256)", ["0x" + "11" * 20, 10**18, 2**256 - 1, NUMBER]), KEY_FORMS),
        (script_call("run(string,string)", [KEY, PHRASE]), (*KEY_FORMS, PHRASE)),
    ],
    ids=["hex", "decimal", "mnemonic", "call data", "strings in call data"],
)
def test_secret_in_the_arguments_is_hidden_but_not_addresses_or_amounts(tmp_path, call, secrets):
    script = ForgeScript("Deploy", tmp_path, 1, 1, call, {})
    for secret in secrets:
        assert str(_failure(script, f"run({secret}, {PUBLIC})")).endswith(f"run(***, {PUBLIC})")
