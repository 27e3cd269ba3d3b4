"""An in-process network with real contracts and engines. Each transaction gets a block, and messages arrive immediately."""

from threading import Lock

from eth_account import Account

from node.hosting.predeployed import DETERMINISTIC_DEPLOYER
from primitives.parameters import Parameters
from shard import system
from shard.contracts import OUTBOX, OUTBOX_CONTRACT
from shard.engine.fast.engine import FastEngine
from shard.transactions import decode_transaction
from shard.views import CallRequest, big
from shardnet.client.rpc import CallRefused
from tests.shard.contracts.kit.world import LaterShard, header_of
from tests.shard.engine.support import key
from tests.shardnet.beacon_results import parameters_result

PAYER = "0x" + key(0).secret.hex()
SENT = OUTBOX_CONTRACT.topics["Sent"]


def _hex(data):
    return "0x" + bytes(data).hex()


class Chain:
    """A shard, with the history that JSON-RPC needs."""

    def __init__(self, number, count):
        self.shard = LaterShard({DETERMINISTIC_DEPLOYER.address: DETERMINISTIC_DEPLOYER.code}, number, FastEngine, shard_count=count)
        self.receipts, self.logs, self.transactions = {}, [], {}

    def run(self, action):
        """Build a block of one transaction or delivery. Return its outcome and the messages that it sent."""
        block = self.shard.begin()
        outcome = action(block)
        self.shard.finish(block)
        # four blocks a second
        self.shard.later -= self.shard.height % 4 > 0
        logs = [{"address": _hex(log.address), "topics": [_hex(t) for t in log.topics], "data": _hex(log.data)} for log in outcome.logs]
        self.logs += [(self.shard.height, log) for log in logs]
        self.receipts[_hex(outcome.hash)] = {
            "transactionHash": _hex(outcome.hash),
            "blockNumber": hex(self.shard.height),
            "status": hex(outcome.status),
            "gasUsed": hex(outcome.gas_used),
            "effectiveGasPrice": hex(outcome.effective_gas_price),
            "logs": logs,
        }
        sent = [log for log in outcome.logs if log.address == OUTBOX and log.topics[0] == SENT]
        return outcome, [system.receipt_of_log(log, self.shard.shard) for log in sent]


class Network:
    """A stand-in for `shardnet.client.rpc.Client` that concurrent scenario runs can share."""

    def __init__(self, shards=2):
        self.chains = [Chain(number, shards) for number in range(shards)]
        self.halted = set()
        """`halted` holds the shards that no longer accept transactions."""
        self._lock = Lock()

    def batch(self, calls, path=None):
        number = int(path.rpartition("/")[2]) if path else 0
        with self._lock:
            return [self._answer(self.chains[number], method, *arguments) for method, arguments in calls]

    def _answer(self, chain, method, *arguments):
        return getattr(self, method)(chain, *arguments)

    def shard_getNetwork(self, chain):  # noqa: N802
        return {"shardCount": hex(len(self.chains))}

    def beacon_getParameters(self, chain):  # noqa: N802
        """Return the parameters of a default network."""
        return parameters_result(Parameters(rules_version=2), gasLimit=hex(150_000_000), epochLength=hex(60), idleBlockTimeMs=hex(5_000))

    def eth_chainId(self, chain):  # noqa: N802
        return hex(chain.shard.parameters.chain_id(chain.shard.shard))

    def eth_blockNumber(self, chain):  # noqa: N802
        """Add a block on every call, so that polling makes progress."""
        chain.shard.finish(chain.shard.begin())
        return hex(chain.shard.height)

    def eth_getBlockByNumber(self, chain, tag, full):  # noqa: N802
        """Advance time on every call, so that polling makes progress."""
        chain.shard.later += 1
        time = chain.shard.context().timestamp - 1
        return {"baseFeePerGas": hex(chain.shard.base_fee), "number": hex(chain.shard.height), "timestamp": hex(time)}

    def debug_getRawHeader(self, chain, number):  # noqa: N802
        return _hex(header_of(int(number, 16)))

    def eth_getBalance(self, chain, address, tag):  # noqa: N802
        return hex(chain.shard.balance(bytes.fromhex(address[2:])))

    def eth_getTransactionCount(self, chain, address, tag):  # noqa: N802
        return hex(chain.shard.engine.account(chain.shard.root, bytes.fromhex(address[2:])).nonce)

    def eth_getCode(self, chain, address, tag):  # noqa: N802
        return _hex(chain.shard.engine.code(chain.shard.root, bytes.fromhex(address[2:])))

    def eth_call(self, chain, call, tag):
        sender, to, data = (bytes.fromhex(call.get(name, "0x" + "00" * 20)[2:]) for name in ("from", "to", "data"))
        request = CallRequest(sender, to, None, b"", big(int(call.get("value", "0x0"), 16)), data)
        answer = chain.shard.engine.call(chain.shard.root, chain.shard.context(), request)
        if not answer.success:
            raise CallRefused("eth_call", 3, "execution reverted: " + answer.output[68:].rstrip(b"\0").decode(errors="replace"))
        return _hex(answer.output)

    def eth_getTransactionByHash(self, chain, name):  # noqa: N802
        return chain.transactions.get(name)

    def eth_getTransactionReceipt(self, chain, name):  # noqa: N802
        return chain.receipts.get(name)

    def shard_getDroppedTransaction(self, chain, name):  # noqa: N802
        return None

    def eth_getLogs(self, chain, wanted):  # noqa: N802
        addresses, (firsts, *_) = {address.lower() for address in wanted["address"]}, wanted["topics"]
        found = (log for height, log in chain.logs if int(wanted["fromBlock"], 16) <= height <= int(wanted["toBlock"], 16))
        return [log for log in found if log["address"] in addresses and log["topics"][0] in firsts]

    def eth_sendRawTransaction(self, chain, raw):  # noqa: N802
        transaction, sender = decode_transaction(bytes.fromhex(raw[2:])), bytes.fromhex(Account.recover_transaction(raw)[2:])
        if chain.shard.shard in self.halted:
            return _hex(transaction.hash)
        outcome, sent = chain.run(lambda block: block.apply(transaction, sender))
        assert outcome.hash == transaction.hash
        chain.transactions[_hex(outcome.hash)] = {"from": _hex(sender), "input": _hex(transaction.data)}
        while sent:
            message = sent.pop(0)
            sent += self.chains[message.destination].run(lambda block, message=message: block.deliver(message))[1]
        return _hex(outcome.hash)
