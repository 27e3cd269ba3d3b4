# pragma version ==0.4.3
# pragma evm-version prague
"""
@title The argument checks and the refund that token.vy and nft.vy share.
@dev This is apart from peer.vy because the addresses of released contracts depend on that file's text. It works under all versions of
     the rules.
"""

OUTBOX: constant(address) = 0x0000000000000000000000000000000000005A01
# Longer texts revert without a reason, so this lies far above the real limits.
TEXT_CEILING: constant(uint256) = 4096
SHARDS_CEILING: constant(uint256) = 2**32 - 1


@internal
@view
def _check_arguments(name: String[TEXT_CEILING], symbol: String[TEXT_CEILING], home: uint32, first_chain: uint256):
    """
    Reverts unless the texts fit, `first_chain` is the chain id of shard 0, and `home` is a shard.
    """
    assert len(name) <= 32, "the name is longer than 32 bytes"
    assert len(symbol) <= 8, "the symbol is longer than 8 bytes"
    here: uint256 = unsafe_sub(chain.id, first_chain)
    if not OUTBOX.is_contract:
        # On another Ethereum chain, this is an ordinary token. Nothing can arrive there, so it must be the home.
        assert here == convert(home, uint256), "without shards, first_chain plus home must be the chain id"
        return
    # Before version 3, no contract returns this shard's number. But Outbox knows all chains except this one, and the beacon chain is
    # the last of them. So this shard has the only unknown number that a known one follows.
    is_here: bool = here < SHARDS_CEILING and not self._is_other_chain(here) and self._is_other_chain(here + 1)
    assert is_here, "first_chain must be the chain id of shard 0"
    following: uint256 = convert(home, uint256) + 1
    assert following == here or self._is_other_chain(following), "the home shard does not exist"


@internal
@view
def _is_other_chain(number: uint256) -> bool:
    data: Bytes[68] = abi_encode(number, empty(uint64), method_id=method_id("quote(uint32,uint64)"))
    return raw_call(OUTBOX, data, is_static_call=True, revert_on_failure=False)


@internal
def _refund(amount: uint256):
    """
    Pays wei to the caller. A contract that rejects them gets them without running code, like every refund of a message.
    """
    if amount == 0:
        return
    if not raw_call(msg.sender, b"", value=amount, revert_on_failure=False):
        # PUSH20 caller, SELFDESTRUCT
        courier: address = raw_create(concat(x"73", convert(msg.sender, bytes20), x"ff"), value=amount)
