# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Remembers which callers are aliases of accounts on other shards, for contracts that pay ordinary accounts unasked.
@notice Coins on an alias go to the refund address of its next message, which a stranger may send. So such a contract must hold an alias's
        coins until it withdraws them. An address does not show that it is an alias. Only its calls do.
"""

INBOX: constant(address) = 0x0000000000000000000000000000000000005a02

isAlias: public(HashMap[address, bool])


@internal
def _note_caller():
    """
    Records the caller if it is an alias. Call this wherever the caller gains a claim to a later payout.
    Before version 3 of the rules, this also records an account whose transaction has no tip.
    """
    if msg.sender != tx.origin or not INBOX.is_contract:
        return
    has_function: bool = False
    result: Bytes[32] = b""
    has_function, result = raw_call(INBOX, method_id("isDelivering()"), max_outsize=32, is_static_call=True, revert_on_failure=False)
    # The older Inbox lacks that function. But no delivery pays more than the base fee.
    if (convert(result, uint256) != 0 if has_function else tx.gasprice <= block.basefee):
        self.isAlias[msg.sender] = True
