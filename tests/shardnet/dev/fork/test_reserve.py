"""The developer account pays for inherited balances, and cannot be overdrawn."""

import pytest

from primitives.economy import BANK_WEI
from primitives.errors import OriginFailed
from primitives.headers import EMPTY_TRIE_ROOT
from shard.contracts import DEVELOPER
from shard.engine.origin import INHERITED_WEI_MAX
from shard.engine.state.account import EMPTY_ACCOUNT, encode_account
from shard.engine.state.accounts import Accounts


class Whales(dict):
    """A reader whose origin gives every account the highest balance."""

    @property
    def origin(self):
        return self

    def account(self, address):
        return encode_account(EMPTY_ACCOUNT.with_balance(INHERITED_WEI_MAX))


def test_importing_forked_balances_fails_once_the_shards_coin_reserve_is_exhausted():
    reader = Whales()
    accounts = Accounts(reader, EMPTY_TRIE_ROOT)
    accounts.set_balance(DEVELOPER, BANK_WEI)
    root = accounts.commit(reader)

    def change_accounts(block):
        accounts = Accounts(reader, root)
        for index in range(300):
            accounts.increment_nonce(bytes([1, block]) + index.to_bytes(18, "big"))
        return accounts.commit(reader)

    for block in range(3):
        root = change_accounts(block)
    assert Accounts(reader, root).get_balance(DEVELOPER) == BANK_WEI - 900 * INHERITED_WEI_MAX
    with pytest.raises(OriginFailed, match=r"coins reserved .* have run out"):
        change_accounts(3)
