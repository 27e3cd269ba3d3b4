"""A node of the shard in this process, as far as `Settlement` asks one."""

import re

from node.rpc.render import DeliveryFormat, render_transaction
from primitives.errors import InvalidTransaction
from primitives.parameters import Parameters
from primitives.rules import VERSIONS
from shard.transactions import decode_transaction, recover_sender
from shard.views import CallRequest, TransactionView
from shardnet.apps.rollup.contract import Settlement
from shardnet.client.rpc import CallRefused
from shardnet.client.sender import NotCompleted
from tests.shard.engine.support import address, key


def number_of(text):
    return int(text, 16)


class Node:
    """Each transaction gets a block of its own at once, unless its tip is below `tip_min`."""

    def __init__(self, world):
        self.world, self.tip_min, self.logs_max = world, 0, 10_000
        self.rules_version = world.shard.parameters.rules_version
        self.logs, self.transactions, self.asked = [], {}, []
        finish = world.shard.finish

        def noting(block):
            result = finish(block)
            for outcome in result.outcomes:
                self.transactions[outcome.hash] = outcome
                self.logs += [(world.shard.height, outcome.hash, log) for log in outcome.logs]
            return result

        world.shard.finish = noting

    def meanwhile(self, method, act):
        """Does something before it answers the next call of a method."""
        answer = getattr(self, method)

        def acting(*arguments):
            delattr(self, method)
            act()
            return answer(*arguments)

        setattr(self, method, acting)

    def batch(self, calls, path=None):
        return [self.ask(method, *arguments) for method, arguments in calls]

    def ask(self, method, *arguments):
        self.asked.append(method)
        name = re.sub("([A-Z])", r"_\1", method.removeprefix("eth_")).lower()
        return getattr(self, name)(*arguments)

    def chain_id(self):
        return hex(self.world.shard.parameters.chain_id(0))

    def block_number(self):
        return hex(self.world.shard.height)

    def get_block_by_number(self, tag, full):
        return {"number": hex(self.world.shard.height), "timestamp": hex(self.world.time - 1), "baseFeePerGas": hex(10**9)}

    def get_transaction_count(self, account, tag):
        return hex(self.world.shard.engine.account(self.world.shard.root, bytes.fromhex(account[2:])).nonce)

    def get_storage_at(self, account, slot, tag):
        return hex(self.world.shard.engine.storage(self.world.shard.root, bytes.fromhex(account[2:]), number_of(slot)))

    def call(self, call, tag):
        shard, data = self.world.shard, bytes.fromhex(call["data"][2:])
        request = CallRequest(address(0), bytes.fromhex(call["to"][2:]), None, b"", b"", data)
        return "0x" + shard.engine.call(shard.root, shard.context(), request).output.hex()

    def get_logs(self, wanted):
        first, last = number_of(wanted["fromBlock"]), number_of(wanted["toBlock"])
        found = [
            {"topics": ["0x" + topic.hex() for topic in log.topics], "data": "0x" + log.data.hex(), "blockNumber": hex(block),
             "transactionHash": "0x" + transaction.hex()}
            for block, transaction, log in self.logs if first <= block <= last and "0x" + log.topics[0].hex() == wanted["topics"][0]
        ]  # fmt: skip
        if len(found) > self.logs_max and first < last:
            raise CallRefused("eth_getLogs", -32602, "too many logs")
        return found

    def get_transaction_by_hash(self, transaction):
        outcome = self.transactions[bytes.fromhex(transaction[2:])]
        view = TransactionView(outcome.hash, outcome.raw, outcome.sender, 0, bytes(32), 0, b"", 0)
        return render_transaction(view, DeliveryFormat(self._shown_parameters()))

    def _shown_parameters(self):
        """Return the parameters that JSON-RPC follows. A test can set `rules_version` to get another version's output."""
        version = self.rules_version
        return Parameters(rules_version=version, rules_draft=VERSIONS[version].draft)

    def beacon_get_parameters(self):
        return {"rulesVersion": hex(self.rules_version)}

    def send_raw_transaction(self, raw):
        transaction = decode_transaction(bytes.fromhex(raw[2:]))
        if transaction.effective_tip(10**9) >= self.tip_min:
            block = self.world.shard.begin()
            try:
                block.apply(transaction, recover_sender(transaction))
            except InvalidTransaction as error:
                raise CallRefused("eth_sendRawTransaction", -32000, str(error)) from error
            self.world.shard.finish(block)
        return "0x" + transaction.hash.hex()

    def get_transaction_receipt(self, transaction):
        outcome = self.transactions.get(bytes.fromhex(transaction[2:]))
        return None if outcome is None else {"status": hex(outcome.status)}


class DirectSettlement(Settlement):
    """One whose transactions are in a block at once."""

    def __init__(self, node, contract):
        super().__init__(node, 0, "0x" + contract.at.hex())
        self.node = node

    def _now(self):
        return self.node.world.time

    def send(self, key, to, value, data, gas=None, timeout=0.0):
        world = self.node.world
        account = next(i for i in range(3) if secret(i) == key)
        outcome = world._run(account, bytes.fromhex(to[2:]), value, data, gas or 3_000_000)
        if not outcome.status:
            raise NotCompleted("failed")
        yield from ()


def secret(i):
    return "0x" + key(i).secret.hex()
