"""Bridge chains on the in-process EVM, so that tests can run a relayer in any order of events."""

from node.hosting.predeployed import DETERMINISTIC_DEPLOYER
from node.rpc.methods.beacon.beacon import get_finality, get_parameters
from node.rpc.methods.tables import table_json
from primitives.api.forms import from_json, to_json
from primitives.api.parameters import NetworkParameters
from primitives.economy import EconomyRules
from shard.contracts.artefacts import DEPLOYER
from shardnet.apps.bridge.chain import BridgedChain
from shardnet.client.rpc import CallRefused
from shardnet.client.sender import NotCompleted
from tests.shard.contracts.kit.test_beacon_light import LENGTH, state_header
from tests.shard.contracts.kit.world import World
from tests.shard.engine.support import address, key
from tests.shardnet.beacon_results import head_result

LOG_BLOCKS_MAX = 1000
"""The most blocks that this node searches per request."""
CODE = DETERMINISTIC_DEPLOYER.code
ECONOMY = {"economy": table_json(EconomyRules(unbonding=8).model_dump())}
KEYS = ["0x" + key(i).secret.hex() for i in range(3)]


def finished(coroutine):
    """Return the result of a coroutine that never suspends."""
    try:
        coroutine.send(None)
    except StopIteration as end:
        return end.value
    raise AssertionError("it waits")


class LocalChain(BridgedChain):
    """One shard. With `beacon`, it is part of a network whose newest final block crosslinks its current state."""

    def __init__(self, shard, beacon=None):
        self.world, self.beacon = World({bytes.fromhex(DEPLOYER[2:]): CODE}, shard=shard), beacon
        self.id = self.world.shard.parameters.chain_id(shard)
        self.parameters = None if beacon is None else from_json(finished(get_parameters(beacon, [])) | ECONOMY, NetworkParameters)
        self.height, self.epoch, self.committee = 1, 0, 0
        self.rpc = self
        self.found, self.blocks = [], {}
        """Logs with their blocks, and the recorded header and state root by number."""
        self.before = lambda what, data: None
        """Called before each transaction with its name and data, so that a test can crash a relayer or let another one win."""

    def require_suitable(self):
        """The in-process EVM has all that a bridge needs."""

    def keep_journal(self, key, path, report):
        """No transaction is ever pending."""

    def call(self, method, *arguments):
        return getattr(self, "_" + method)(*arguments)

    def _eth_call(self, call, block):
        answer = self.world.call(bytes.fromhex(call["to"][2:]), bytes.fromhex(call["data"][2:]))
        if not answer.success:
            raise CallRefused("eth_call", 3, "execution reverted")
        return "0x" + answer.output.hex()

    def _eth_getCode(self, account, block):  # noqa: N802
        engine = self.world.shard.engine
        return "0x" + engine.code(self.world.shard.root, bytes.fromhex(account[2:])).hex()

    def _eth_getLogs(self, wanted):  # noqa: N802
        first, topics = int(wanted["fromBlock"], 16), wanted["topics"]
        last = self.world.shard.height if wanted["toBlock"] == "latest" else int(wanted["toBlock"], 16)
        if last - first >= LOG_BLOCKS_MAX:
            raise CallRefused("eth_getLogs", -32005, "too many blocks")
        return [
            log
            for log in self.found
            if first <= int(log["blockNumber"], 16) <= last
            and log["topics"][: len(topics)] == wanted["topics"]
            and log["address"] == wanted["address"]
        ]

    def _eth_getTransactionReceipt(self, name):  # noqa: N802
        return {"logs": [log for log in self.found if log["transactionHash"] == name], "transactionHash": name}

    def _eth_blockNumber(self):  # noqa: N802
        return hex(self.world.shard.height)

    def _eth_getProof(self, account, slots, block):  # noqa: N802
        engine, root = self.world.shard.engine, self.blocks[block][1]
        proof = engine.proof(root, bytes.fromhex(account[2:]), [int(slot, 16) for slot in slots], lambda: None)
        nodes = [["0x" + node.hex() for node in part] for part in (proof.nodes, proof.slots[0].nodes)]
        return {"accountProof": nodes[0], "storageProof": [{"proof": nodes[1]}]}

    def _beacon_getHead(self):  # noqa: N802
        return head_result(epoch=hex(self.epoch))

    def _debug_getRawHeader(self, number):  # noqa: N802
        return "0x" + self.blocks[number][0].encode().hex()

    def _beacon_getFinality(self, shard, epoch=None):  # noqa: N802
        """Return finality proofs. Members 0 to 3 serve first, then those from `committee` on, starting at the epoch with that number."""
        self.height = max(self.height + 1, LENGTH * self.epoch)
        header = state_header(self.world, self.shard, self.height)
        self.blocks[hex(header.number)] = header, self.world.shard.root
        self.beacon.record(self.shard, header)
        known = int(epoch, 16) if epoch else self.committee
        members = self.beacon.members(4, first=known)
        successor = self.committee if self.committee > known else None
        finished(self.beacon.final(self.height, members, epoch=known, shard=self.shard, successor=successor))
        return to_json(finished(get_finality(self.beacon, [shard, None])))

    def send(self, key, to, data, value, what):
        self.before(what, data)
        i, target = KEYS.index(key), bytes.fromhex(to[2:])
        answer = self.world.call(target, data, address(i), value)
        if not answer.success:
            raise NotCompleted(f"{what} was rejected: {answer.output[68:].rstrip(bytes(1)).decode(errors='replace')}")
        outcome = self.world._run(i, target, value, data, 9_000_000)
        assert outcome.status == 1, what
        block = hex(self.world.shard.height)
        self.found += [
            {
                "address": "0x" + log.address.hex(),
                "topics": ["0x" + topic.hex() for topic in log.topics],
                "data": "0x" + log.data.hex(),
                "blockNumber": block,
                "transactionHash": block,
            }
            for log in outcome.logs
        ]
        return self._eth_getTransactionReceipt(block)

    def elect(self, epoch):
        """Start `epoch` with a new committee."""
        self.beacon.elect(epoch, self.beacon.members(4, first=epoch))
        self.epoch = self.committee = epoch
