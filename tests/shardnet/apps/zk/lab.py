"""A zk rollup's contract on a shard in this process. Its setup's secrets are known, so a test can sign off any batch without a prover."""

from py_arkworks_bls12381 import G1Point, G2Point, Scalar

from primitives.dev_accounts import COIN
from shardnet.apps.zk.contract import ACCOUNT_FEE_WEI, FEE_WEI, PROTECTING_NAME, ZkContract
from shardnet.apps.zk.proving.groth16 import encode_points
from shardnet.apps.zk.replica import Replica
from shardnet.apps.zk.rules.constraints import FIELD
from shardnet.apps.zk.rules.ledger import Ledger
from shardnet.apps.zk.rules.operations import TRANSFER, WITHDRAWAL, Operation
from shardnet.apps.zk.rules.poseidon import constants
from shardnet.apps.zk.rules.versions import CIRCUIT_VERSION
from tests.shard.contracts.kit.world import World
from tests.shard.engine.support import address
from tests.shardnet.apps.rollup.node import Node

OPERATOR, ALICE, BOB = range(3)
"""Accounts of the shard. Alice and Bob get the same numbers in the rollup if they deposit in this order."""
FREEZE_SECONDS, INCLUDE_SECONDS = 3600, 600
WEIGHTS = (3, 5, 7, 11)
"""The secrets behind the verifying key's points for the constant and the three public inputs."""


def times(number):
    return G1Point() * Scalar.from_le_bytes((number % FIELD).to_bytes(32, "little"))


VERIFYING_KEY = (
    encode_points(-G1Point(), G2Point()),
    encode_points(-G2Point()),
    encode_points(-G2Point()),
    *(encode_points(times(each)) for each in WEIGHTS),
)


def forge_proof(inputs):
    """Return a proof that passes for these public inputs."""
    return encode_points(times(2 + sum(map(int.__mul__, WEIGHTS, (1, *inputs)))), G2Point(), G1Point())


def transfer(amount, sender=ALICE, receiver=BOB):
    return Operation(TRANSFER, sender, receiver, FEE_WEI, amount)


def withdrawal(amount, sender=ALICE):
    return Operation(WITHDRAWAL, sender, 0, FEE_WEI, amount)


class Lab:
    """`ledger` is the test's own record of what it has posted."""

    def __init__(self, slots=4, codes=None, version=CIRCUIT_VERSION, name=PROTECTING_NAME, **parameters):
        self.world, self.slots = World(codes, **parameters), slots
        self.node = Node(self.world)
        self.deployed = self.world.deploy(
            name, address(OPERATOR), slots, FREEZE_SECONDS, Ledger(0, version=version).root, VERIFYING_KEY, *constants()
        )
        self.contract = ZkContract(self.node, 0, "0x" + self.deployed.at.hex())
        self.ledger = Ledger(self.contract.state().domain, version=version)

    def must(self, account, method, *arguments, value=0):
        return self.world.must(account, self.deployed, method, *arguments, value=value)

    def reason(self, account, method, *arguments, value=0):
        return self.world.reason(account, self.deployed, method, *arguments, value=value)

    def deposit(self, account, amount=10 * COIN, key=7):
        fees = FEE_WEI + ACCOUNT_FEE_WEI * (self.deployed.ask("indexOf", address(account)) == 0)
        self.must(account, "deposit", key, value=amount + fees)

    def waiting(self):
        state = self.contract.state()
        return list(self.contract.requests(state.taken, state.queued))

    def requested(self):
        """Return the operations of the waiting requests."""
        ledger, operations = self.ledger.copy(), []
        for request in self.waiting():
            operations.append(ledger.requested(request.word, request.key))
            ledger.replay(operations[-1])
        return operations

    def arguments(self, *operations, ledger=None):
        """Return the arguments of `post`, with a proof that passes whatever the operations are."""
        batch = (ledger or self.ledger.copy()).batch(operations, self.slots, is_checked=False)
        inputs = batch.inputs()
        return [batch.after, batch.words, inputs.digest, forge_proof(inputs)]

    def post(self, *operations):
        return self.must(OPERATOR, "post", *self.arguments(*operations, ledger=self.ledger))

    def refusal(self, *operations):
        return self.reason(OPERATOR, "post", *self.arguments(*operations))

    def exit_arguments(self, index):
        account, path = Replica(self.contract).ledger.open(index)
        return [index, *account, path]

    def freeze(self):
        self.world.wait(self.waiting()[0].start + FREEZE_SECONDS + 1 - self.world.time)
        self.must(BOB, "freeze")

    def balance(self, account):
        return self.world.balance(address(account))

    @property
    def coins(self):
        return self.world.balance(self.deployed)


def funded_lab(**options):
    """Return a rollup in which Alice and Bob have ten coins each."""
    lab = Lab(**options)
    lab.deposit(ALICE)
    lab.deposit(BOB)
    lab.post(*lab.requested())
    return lab
