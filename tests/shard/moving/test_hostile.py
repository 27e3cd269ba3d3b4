"""Messages from a corrupted shard to Mover create no coins or contracts, and every receipt can be delivered."""

import pytest
from eth_abi import decode, encode
from hypothesis import given, settings
from hypothesis import strategies as st

from primitives.receipts import CrossShardReceipt, ReceiptKind
from shard import system
from shard.contracts import MOVER, MOVER_CONTRACT
from shard.moving.stubs import decode_stub
from shard.transactions.rlp import creation_address
from tests.shard.engine.support import Shard, address
from tests.shard.moving.support import COIN, created_by, error

TAKE, REFUSE, ACCEPT, TAKE_BACK, DONE = range(1, 6)
MESSAGE = ("uint256", "bytes32", "bytes", "bytes")
GROUP = ("(address,uint64,bytes32,bytes32,uint256)[]", "(address,address,uint256)[]")
FIRST, SECOND = (creation_address(address(0), nonce) for nonce in range(2))
TOKEN = b"\x71" * 20
MOVE, NEXT_MOVE = ((1).to_bytes(4, "big") + bytes([number]) * 28 for number in (1, 2))
"""Ids of moves from shard 1."""


def contract(account, coins=COIN):
    return account, 1, b"\xc0" * 32, b"\xd0" * 32, coins


def message(what, move, contracts=(), balances=()):
    body = encode(GROUP, (contracts, balances)) if contracts else b""
    return encode(MESSAGE, (what, move, body, b""))


class Victim:
    """Shard 0, which receives messages from shard 1. The creator has invited both contracts."""

    def __init__(self):
        self.shard = Shard({TOKEN: b"\0"}, rules_version=2)
        self.nonce = 0
        block = self.shard.begin()
        for nonce, account in enumerate((FIRST, SECOND)):
            data = MOVER_CONTRACT.encode_call("invite", account, 1, created_by(nonce))
            assert self.shard.send(block, 0, MOVER, 0, data).status == 1
        self.shard.finish(block)

    def hear(self, data, coins=0, fee=0, sender=MOVER):
        """Deliver a message. Return the delivery's status and the receipt sent back."""
        receipt = CrossShardReceipt(1, 0, self.nonce, ReceiptKind.MOVE, sender, MOVER, coins, 0, fee, MOVER, data)
        self.nonce += 1
        block = self.shard.begin()
        outcome = block.deliver(receipt)
        self.shard.finish(block)
        self.shard.audit()
        sent = [system.receipt_of_log(log, 0) for log in outcome.logs]
        return outcome.status, next((one for one in sent if one is not None), None)


@pytest.fixture
def victim():
    return Victim()


def reason_of(answer):
    what, _, _, reason = decode(MESSAGE, answer.data)
    assert (answer.kind, what) == (ReceiptKind.MOVE, REFUSE)
    return reason


def test_duplicate_move_message_is_refused_and_refunded(victim):
    group = message(TAKE, MOVE, [contract(FIRST)])
    status, answer = victim.hear(group, COIN)
    assert (status, answer.amount, decode(MESSAGE, answer.data)[0]) == (1, 0, ACCEPT)
    assert decode_stub(victim.shard.engine.code(victim.shard.root, FIRST)) is not None
    status, answer = victim.hear(group, COIN)
    assert (status, answer.amount, reason_of(answer)) == (0, COIN, b"")
    status, answer = victim.hear(message(TAKE, NEXT_MOVE, [contract(FIRST)]), COIN)
    assert (status, answer.amount, reason_of(answer)) == (0, COIN, error("NotInvited(address)", FIRST)), "an invitation is for one arrival"


def test_move_message_with_an_id_of_another_shard_is_refused(victim):
    """Otherwise a shard could use up the ids of moves that start here or on a third shard."""
    for shard in (0, 2):
        status, answer = victim.hear(message(TAKE, shard.to_bytes(4, "big") + b"\1" * 28, [contract(FIRST)]), COIN)
        assert (status, answer.amount, reason_of(answer)) == (0, COIN, b"")


@pytest.mark.parametrize(
    ("contracts", "balances", "coins", "reason"),
    [
        ([contract(address(1))], [], COIN, error("NotInvited(address)", address(1))),
        ([contract(FIRST), contract(FIRST)], [], 2 * COIN, error("NotInvited(address)", FIRST)),
        ([contract(FIRST)], [], COIN - 1, b""),
        ([contract(FIRST)], [(FIRST, b"\x72" * 20, 1)], COIN, error("NoToken(address)", b"\x72" * 20)),
    ],
    ids=["not invited", "twice in a group", "other coins than it says", "a token that is not here"],
)
def test_move_of_several_contracts_is_refused_entirely_if_one_is_invalid(victim, contracts, balances, coins, reason):
    status, answer = victim.hear(message(TAKE, MOVE, [contract(SECOND, 0), *contracts], balances), coins)
    assert (status, answer.amount, reason_of(answer)) == (0, coins, reason)
    assert [victim.shard.engine.code(victim.shard.root, account) for account in (FIRST, SECOND)] == [b"", b""]


@pytest.mark.parametrize("what", [REFUSE, ACCEPT, TAKE_BACK, DONE, 6])
def test_reply_to_an_unknown_move_is_refunded(victim, what):
    status, answer = victim.hear(message(what, MOVE, [contract(FIRST)]), COIN, fee=7)
    assert (status, answer.kind, answer.amount, answer.to) == (0, ReceiptKind.CREDIT, COIN + 7, MOVER)


def test_move_message_not_sent_by_the_mover_system_contract_is_refunded(victim):
    status, answer = victim.hear(message(TAKE, MOVE, [contract(FIRST)]), COIN, sender=address(0))
    assert (status, answer.kind, answer.amount) == (0, ReceiptKind.CREDIT, COIN)


VICTIM = Victim()


@settings(max_examples=60, deadline=None)
@given(st.data())
def test_arbitrary_move_messages_conserve_total_balances(data):
    """`hear` compares the total balance with the incoming and outgoing value."""
    accounts = st.sampled_from([FIRST, SECOND, MOVER, TOKEN, address(0)])
    contracts = data.draw(st.lists(st.builds(contract, accounts, st.integers(0, 3)), max_size=9))
    said = message(data.draw(st.integers(0, 6)), data.draw(st.sampled_from([MOVE, NEXT_MOVE])), contracts)
    at = data.draw(st.integers(0, len(said)))
    said = data.draw(st.sampled_from([said, said[:at], said[:at] + b"\xff" + said[at + 1 :]]))
    VICTIM.hear(said, data.draw(st.integers(0, 6)), data.draw(st.integers(0, 1)))
