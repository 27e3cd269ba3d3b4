"""The ABI that all tokens on the kit's `ShardERC20Core` share. Their code differs, so tools try it for any contract without an artifact."""

from __future__ import annotations

from primitives.hashing import keccak256
from shardnet.client.abis.contracts import Contract
from shardnet.client.abis.system import Entry

SENT_TO = "0x" + keccak256(b"SentTo(bytes32,uint32,address,address,uint256)").hex()
"""The topic of the event that every transfer to another shard emits."""
_DECLARATIONS = """
    function sendTo(uint32 shard, address to, uint256 amount) -> bytes32 id
    function reclaim(uint32 shard, address owner) -> bytes32 id
    function sendAndCall(uint32 shard, address to, uint256 amount, bytes data, uint64 callGas, uint64 noticeGas, address refundTo) \
        -> bytes32 id
    function sendAndCallWithCoins(uint32 shard, address to, uint256 amount, uint256 coins, bytes data, uint64 callGas, uint64 noticeGas, \
        address refundTo) -> bytes32 id
    function sendWithNotice(uint32 shard, address to, uint256 amount, uint64 noticeGas, address refundTo) -> bytes32 id
    function settle(bytes32 id)
    function settleWithoutNotice(bytes32 id)
    function quoteTo(uint32 shard) -> uint256
    function quoteReclaim(uint32 shard) -> uint256
    function quoteCall(uint32 shard, uint64 callGas, uint64 noticeGas) -> uint256
    function sentBy(uint32 shard, address owner) -> uint256
    function arrivedFrom(uint32 shard, address owner) -> uint256
    function returnedTo(uint32 shard, address owner) -> uint256
    function receiveTransfer(address sender, address to, uint256 amount)
    function receiveAndConfirm(address to, uint256 amount) -> bytes32
    function receiveAndCall(address sender, address to, uint256 amount, bytes data) -> bytes32
    function onTokensReceived(uint32 shard, address sender, uint256 amount, bytes data) -> bytes4
    function onTokensAndCoinsReceived(uint32 shard, address sender, uint256 amount, bytes data) -> bytes4
    function onTokensSettled(bytes32 id, bool arrived, uint256 amount, bytes reason)
    event SentTo(bytes32 indexed id, uint32 indexed shard, address indexed sender, address to, uint256 amount)
    event Settled(bytes32 indexed id, bool arrived)
    event Reclaimed(bytes32 indexed id, uint32 indexed shard, address indexed owner, uint256 amount)
    error AmountOutOfRange(uint256 amount)
    error CallbackPending(bytes32 id)
    error CoinsRefused(address receiver)
    error InexactBurn(uint256 amount, uint256 supplyBefore, uint256 supplyAfter)
    error NoRefundAddress(address caller)
    error NotSender(address caller)
    error ShardSupplyTooLow(uint256 supply, uint256 amount)
    error TokensRefused(address receiver)
    error HookPaidOrigin(address receiver)
    error UnknownTransfer(bytes32 id)
    error UntrustedToken(address caller)
    error ZeroReceiver()
"""


def _parameters(text: str, *, are_topics: bool = False) -> list[Entry]:
    listed = [each.split() for each in text.split(",") if each]
    return [
        {"name": words[-1] if words[1:] else "", "type": words[0]} | ({"indexed": "indexed" in words} if are_topics else {})
        for words in listed
    ]


def _entry(declaration: str) -> Entry:
    head, _, rest = declaration.partition("(")
    kind, name = head.split()
    inputs, _, result = rest.partition(")")
    outputs = _parameters(result.partition("->")[2])
    return {"type": kind, "name": name, "inputs": _parameters(inputs, are_topics=kind == "event"), "outputs": outputs}


TOKEN_BASE = Contract("ShardERC20", tuple(map(_entry, _DECLARATIONS.strip().splitlines())))
