"""An in-process shard node with the methods that `Settlement` uses."""

import re

from node.rpc.render import DeliveryFormat, render_transaction
from primitives.errors import InvalidTransaction
from primitives.parameters import Parameters
from primitives.rules import VERSIONS
from shard.contracts.artefacts import artefact
from shard.transactions import decode_transaction, recover_sender
from shard.views import CallRequest, TransactionView
from shardnet.apps.rollup.contract import NAME, Settlement
from shardnet.client.hints import CommandTarget
from shardnet.client.rpc import CallRefused
from shardnet.client.sender import NotCompleted
from tests.shard.engine.support import address, key
from tests.shardnet.beacon_results import parameters_result


def number_of(text):
    return int(text, 16)


class Node:
    """Each transaction gets a block of its own at once, unless its tip is below `tip_min`."""

    place = CommandTarget()

    def __init__(self, world):
        self.world, self.tip_min, self.logs_max = world, 0, 10_000
        self.rules_version = world.shard.parameters.rules_version
        self.history_begins, self.finality_lag, self.base_fee = 0, 0, 10**9
        self.roots = {world.shard.height: world.shard.root}
        self.logs, self.transactions, self.asked = [], {}, []
        finish = world.shard.finish

        def noting(block):
            result = finish(block)
            self.roots[world.shard.height] = world.shard.root
            for outcome in result.outcomes:
                self.transactions[outcome.hash] = outcome
                self.logs += [(world.shard.height, outcome.hash, log) for log in outcome.logs]
            return result

        world.shard.finish = noting

    def meanwhile(self, method, act):
        """Run `act` just before responding to the next call of `method`."""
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

    def shard_get_network(self):
        return {"shardCount": "0x1"}

    def chain_id(self):
        return hex(self.world.shard.parameters.chain_id(0))

    def block_number(self):
        return hex(self.world.shard.height)

    def get_block_by_number(self, tag, full):
        number = self._number(tag)
        return {
            "number": hex(number),
            "hash": f"0x{number:064x}",
            "timestamp": hex(self.world.time - 1),
            "baseFeePerGas": hex(self.base_fee),
        }

    def _number(self, tag):
        height = self.world.shard.height
        return {"latest": height, "finalized": height - self.finality_lag}[tag] if tag.isalpha() else number_of(tag)

    def syncing(self):
        return False

    def get_code(self, account, tag):
        return "0x00" if self._number(tag) in self.roots else "0x"

    def get_balance(self, account, tag):
        return hex(self.world.balance(bytes.fromhex(account[2:])))

    def get_transaction_count(self, account, tag):
        return hex(self.world.shard.engine.account(self.world.shard.root, bytes.fromhex(account[2:])).nonce)

    def get_storage_at(self, account, slot, tag):
        return hex(self.world.shard.engine.storage(self.world.shard.root, bytes.fromhex(account[2:]), number_of(slot)))

    def call(self, call, tag):
        if tag == "pending":  # only the clock is read there
            return f"0x{self.world.time:064x}"
        shard, data = self.world.shard, bytes.fromhex(call["data"][2:])
        request = CallRequest(address(0), bytes.fromhex(call["to"][2:]), None, b"", b"", data)
        return "0x" + shard.engine.call(self.roots[self._number(tag)], shard.context(), request).output.hex()

    def estimate_gas(self, call):
        """Reject a call that would revert. The estimate itself is only a generous limit."""
        to, data, sender = (bytes.fromhex(call[field][2:]) for field in ("to", "data", "from"))
        if not self.world.call(to, data, sender).success:
            raise CallRefused("eth_estimateGas", 3, "execution reverted")
        return hex(8_000_000)

    def get_logs(self, wanted):
        first, last = number_of(wanted["fromBlock"]), number_of(wanted["toBlock"])
        if first < self.history_begins:
            raise CallRefused("eth_getLogs", 4444, "pruned history unavailable")
        topics = [bytes.fromhex(topic[2:]) for topic in wanted["topics"]]
        found = [
            {
                "topics": ["0x" + topic.hex() for topic in log.topics],
                "data": "0x" + log.data.hex(),
                "blockNumber": hex(block),
                "transactionHash": "0x" + transaction.hex(),
            }
            for block, transaction, log in self.logs
            if first <= block <= last and list(log.topics[: len(topics)]) == topics
        ]
        if len(found) > self.logs_max and first < last:
            raise CallRefused("eth_getLogs", -32602, "too many logs")
        return found

    def get_transaction_by_hash(self, transaction):
        outcome = self.transactions[bytes.fromhex(transaction[2:])]
        if any(block < self.history_begins for block, name, _ in self.logs if name == outcome.hash):
            return None
        view = TransactionView(outcome.hash, outcome.raw, outcome.sender, 0, bytes(32), 0, b"", 0)
        return render_transaction(view, DeliveryFormat(self._shown_parameters()))

    def _shown_parameters(self):
        """Return the parameters that JSON-RPC follows. A test can set `rules_version` to get another version's output."""
        version = self.rules_version
        return Parameters(rules_version=version, rules_draft=VERSIONS[version].draft)

    def beacon_get_parameters(self):
        return parameters_result(rulesVersion=hex(self.rules_version), genesisRoot="0x01")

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
    """A `Settlement` whose transactions are mined immediately."""

    def __init__(self, node, contract):
        super().__init__(node, 0, "0x" + contract.at.hex())
        self.node = node

    def submit(self, key, method, *arguments, value=0, payouts=0):
        account, shard = next(i for i in range(3) if secret(i) == key), self.node.world.shard
        shard.nonces[account] = shard.engine.account(shard.root, address(account)).nonce  # a challenge may have used one
        if not self.node.world._run(
            account, bytes.fromhex(self.address[2:]), value, artefact(NAME).call(method, arguments), 8_000_000
        ).status:
            raise NotCompleted("failed")


def secret(i):
    return "0x" + key(i).secret.hex()
