# pragma version ==0.4.3
# pragma evm-version prague
"""
@title A rollup that settles on this shard.
@notice A sequencer posts the rollup's blocks and, for each, an output that says what came of it. Nobody checks an output until somebody
        challenges it: then Replay runs the block again. A batch whose window is over is true for this contract, which pays its withdrawals.
"""

import aliases

initializes: aliases
exports: aliases.isAlias

REPLAY: constant(address) = 0x0000000000000000000000000000000000005a05
# What a batch may hold costs memory even if it holds less.
BLOCKS: constant(uint256) = 16
BLOCK_BYTES: constant(uint256) = 16384
WITNESS_BYTES: constant(uint256) = 131072
DATA_BYTES: constant(uint256) = 1024
PAYMENTS: constant(uint256) = 32
IDS: constant(uint256) = 1024
# Batches whose window is open. A challenge returns the bonds of all after the false one.
OPEN: constant(uint256) = 64
# A deposit that is older must be in the next batch, unless that takes in so many others.
DEPOSIT_SECONDS: constant(uint256) = 600
DEPOSITS: constant(uint256) = 16
# After so long without a batch anybody may post.
SILENCE_SECONDS: constant(uint256) = 3600
DRIFT_SECONDS: constant(uint256) = 60
# Of the slowest blocks. Windows begin when a verifier can have executed all that was posted.
BLOCKS_PER_SECOND: constant(uint256) = 2
CREDIT: constant(uint8) = 0
CALL: constant(uint8) = 1
CALL_REFUND_THERE: constant(uint8) = 2

# What came of a block, with totals since genesis. An output is the hash of it.
struct Output:
    number: uint256
    time: uint256
    hash: bytes32
    taken: uint256
    takenRoot: bytes32
    sentRoot: bytes32
    burned: uint256

struct Batch:
    content: bytes32        # hash of the hashes of the blocks, and of their outputs
    before: bytes32         # output that the first block builds on
    last: Output

struct Open:
    poster: address
    until: uint48
    untilBlock: uint48

# As the rollup's Outbox records it; the nonce is its place in the order.
struct Withdrawal:
    kind: uint8
    sender: address
    to: address
    amount: uint256
    gasLimit: uint64
    fee: uint256
    refundTo: address
    data: Bytes[DATA_BYTES]

event Deposited:
    nonce: indexed(uint256)
    kind: uint8
    sender: address
    to: address
    amount: uint256
    gasLimit: uint64
    fee: uint256
    refundTo: address
    data: Bytes[DATA_BYTES]

event Posted:
    batch: indexed(uint256)
    poster: indexed(address)
    until: uint256
    untilBlock: uint256

event Fallen:
    batch: indexed(uint256)
    challenger: indexed(address)
    poster: indexed(address)

event Settled:
    batch: indexed(uint256)

event Paid:
    nonce: indexed(uint256)
    to: indexed(address)
    amount: uint256
    success: bool

CHAIN_ID: public(immutable(uint256))
SEQUENCER: public(immutable(address))
WINDOW_SECONDS: public(immutable(uint256))
WINDOW_BLOCKS: public(immutable(uint256))
BOND: public(immutable(uint256))

# Deposits: their number, and by number the hash over all before and the time of the next one.
deposits: public(uint256)
roots: public(HashMap[uint256, bytes32])
times: public(HashMap[uint256, uint256])
# Output of the newest block.
head: public(bytes32)
# Batches posted, and of those the ones that are settled.
count: public(uint256)
settled: public(uint256)
batches: public(HashMap[uint256, bytes32])
opened: HashMap[uint256, uint256]
postedAt: public(uint256)
# Withdrawals that were paid, the hash over them, and base fees that their posters got.
paid: public(uint256)
paidRoot: public(bytes32)
feesPaid: public(uint256)
# Payouts that failed, and those to aliases.
owed: public(HashMap[address, uint256])


@deploy
def __init__(chain_id: uint256, sequencer: address, genesis: bytes32, window_seconds: uint256, window_blocks: uint256, bond: uint256):
    """
    @notice `genesis` is the output of the rollup's block 0, which follows from its chain id.
    """
    CHAIN_ID = chain_id
    SEQUENCER = sequencer
    WINDOW_SECONDS = window_seconds
    WINDOW_BLOCKS = window_blocks
    BOND = bond
    self.head = genesis
    self.postedAt = block.timestamp


@external
@view
def window(batch: uint256) -> Open:
    """
    @notice Who posted a batch, and until when it can be challenged: until both the time and the block are reached.
    """
    return self._window(batch)


@external
@payable
def deposit(to: address):
    """
    @notice Adds coins to an account of the rollup.
    """
    self._take(CREDIT, to, msg.value, 0, 0, empty(address), b"")


@external
@payable
def call(to: address, amount: uint256, gasLimit: uint64, data: Bytes[DATA_BYTES]):
    """
    @notice Calls a contract of the rollup with `amount` wei, as the alias of the sender. What is attached beyond it pays the gas there.
    """
    assert msg.value >= amount, "attach the amount and a fee"
    aliases._note_caller()
    # Only an account with a key can spend a refund at its address on the rollup.
    kind: uint8 = CALL_REFUND_THERE
    if msg.sender.is_contract or aliases.isAlias[msg.sender]:
        kind = CALL
    self._take(kind, to, amount, gasLimit, msg.value - amount, msg.sender, data)


@external
@payable
def post(previous: Output, blocks: DynArray[Bytes[BLOCK_BYTES], BLOCKS], outputs: DynArray[bytes32, BLOCKS], last: Output):
    """
    @notice Posts blocks with their outputs, and a bond. `previous` and `last` are what the newest and the new outputs are hashes of.
    """
    # Everybody finds the blocks in the transaction.
    assert msg.sender == tx.origin and not msg.sender.is_contract, "only an account without code can post"
    assert msg.sender == SEQUENCER or block.timestamp >= self.postedAt + SILENCE_SECONDS, "only the sequencer can post now"
    assert msg.value == BOND, "attach the bond"
    aliases._note_caller()
    assert len(blocks) == len(outputs) and len(blocks) > 0, "an output for each block"
    before: bytes32 = self.head
    assert keccak256(abi_encode(previous)) == before, "it does not follow the newest batch"
    assert keccak256(abi_encode(last)) == outputs[len(outputs) - 1] and last.number == previous.number + len(blocks), "the last output"
    assert last.time <= block.timestamp + DRIFT_SECONDS, "a block from the future"
    assert last.taken <= self.deposits and last.takenRoot == self.roots[last.taken], "other deposits"
    is_waiting: bool = last.taken < self.deposits and self.times[last.taken] + DEPOSIT_SECONDS < block.timestamp
    assert not is_waiting or last.taken >= previous.taken + DEPOSITS, "it leaves out a deposit"
    index: uint256 = self.count
    assert index - self.settled < OPEN, "settle older batches first"
    hashes: DynArray[bytes32, BLOCKS] = []
    for data: Bytes[BLOCK_BYTES] in blocks:
        hashes.append(keccak256(data))
    for output: bytes32 in outputs:
        # What Replay returns for an invalid block.
        assert output != empty(bytes32), "an invalid block"
    self.batches[index] = keccak256(abi_encode(Batch(content=keccak256(abi_encode(hashes, outputs)), before=before, last=last)))
    start: uint256 = block.timestamp
    if index != 0:
        start = max(start, convert(self._window(index - 1).until, uint256) - WINDOW_SECONDS)
    until: uint256 = start + (len(blocks) + BLOCKS_PER_SECOND - 1) // BLOCKS_PER_SECOND + WINDOW_SECONDS
    untilBlock: uint256 = block.number + WINDOW_BLOCKS
    self.opened[index] = convert(msg.sender, uint256) | (until << 160) | (untilBlock << 208)
    self.count = index + 1
    self.head = outputs[len(outputs) - 1]
    self.postedAt = block.timestamp
    log Posted(batch=index, poster=msg.sender, until=until, untilBlock=untilBlock)


@external
@nonreentrant
def challenge(
    index: uint256, batch: Batch, hashes: DynArray[bytes32, BLOCKS], outputs: DynArray[bytes32, BLOCKS], place: uint256,
    data: Bytes[BLOCK_BYTES], witness: Bytes[WITNESS_BYTES]
):
    """
    @notice Proves that the output of a block is false. Its batch and all later ones are void then. Half of the bond goes to the caller.
    """
    assert self.settled <= index and index < self.count and keccak256(abi_encode(batch)) == self.batches[index], "no such batch"
    opened: Open = self._window(index)
    assert not self._is_over(opened), "the window is over"
    assert keccak256(abi_encode(hashes, outputs)) == batch.content and keccak256(data) == hashes[place], "no such block"
    before: bytes32 = batch.before
    if place > 0:
        before = outputs[place - 1]
    answer: Bytes[32] = raw_call(REPLAY, abi_encode(CHAIN_ID, before, data, witness), max_outsize=32)
    assert len(answer) == 32 and convert(answer, bytes32) != outputs[place], "the output is true"
    count: uint256 = self.count
    self.count = index
    self.head = batch.before
    # Others may post if the sequencer does not.
    log Fallen(batch=index, challenger=msg.sender, poster=opened.poster)
    for later: uint256 in range(index + 1, count, bound=OPEN):
        self._pay(self._window(later).poster, BOND)
    self._pay(msg.sender, BOND // 2)
    self._pay(empty(address), BOND - BOND // 2)


@external
@nonreentrant
def settle(batch: Batch, withdrawals: DynArray[Withdrawal, PAYMENTS], following: DynArray[bytes32, IDS]):
    """
    @notice Pays withdrawals of the oldest batch whose window is over. `following` are the ids of those that come after them. When there are
            none, the poster gets its bond and the base fees of the batch.
    """
    index: uint256 = self.settled
    assert index < self.count and keccak256(abi_encode(batch)) == self.batches[index], "not the oldest batch"
    opened: Open = self._window(index)
    assert self._is_over(opened), "the window is open"
    nonce: uint256 = self.paid
    root: bytes32 = self.paidRoot
    for each: Withdrawal in withdrawals:
        id: bytes32 = keccak256(concat(0x7d, abi_encode(
            CHAIN_ID - 1, convert(1, uint256), nonce, each.kind, each.sender, each.to, each.amount, each.gasLimit, each.fee, each.refundTo,
            each.data)))
        root = keccak256(concat(root, id))
        nonce += 1
    self.paid = nonce
    self.paidRoot = root
    for id: bytes32 in following:
        root = keccak256(concat(root, id))
    assert root == batch.last.sentRoot, "other withdrawals"
    fees: uint256 = 0
    if len(following) == 0:
        fees = batch.last.burned - self.feesPaid
        self.feesPaid = batch.last.burned
        self.settled = index + 1
        log Settled(batch=index)
    nonce -= len(withdrawals)
    for each: Withdrawal in withdrawals:
        # No code of this shard is called: a call brings its coins back.
        to: address = each.to if each.kind == CREDIT else each.refundTo
        success: bool = self._pay(to, each.amount + each.fee)
        log Paid(nonce=nonce, to=to, amount=each.amount + each.fee, success=success)
        nonce += 1
    if len(following) == 0:
        self._pay(opened.poster, BOND + fees)


@external
@nonreentrant
def withdraw(to: address):
    """
    @notice Sends the payouts that are held for the caller to another account.
    """
    self._pay_owed(msg.sender, to)


@external
@nonreentrant
def retry(owner: address):
    """
    @notice Repeats the payouts to an account that failed. Now its code may use all gas of the transaction.
    """
    assert not aliases.isAlias[owner] or msg.sender == owner, "an alias withdraws by itself"
    self._pay_owed(owner, owner)


@internal
def _take(kind: uint8, to: address, amount: uint256, gasLimit: uint64, fee: uint256, refundTo: address, data: Bytes[DATA_BYTES]):
    nonce: uint256 = self.deposits
    id: bytes32 = keccak256(concat(0x7d, abi_encode(
        CHAIN_ID, empty(uint256), nonce, kind, msg.sender, to, amount, gasLimit, fee, refundTo, data)))
    self.roots[nonce + 1] = keccak256(concat(self.roots[nonce], id))
    self.times[nonce] = block.timestamp
    self.deposits = nonce + 1
    log Deposited(nonce=nonce, kind=kind, sender=msg.sender, to=to, amount=amount, gasLimit=gasLimit, fee=fee, refundTo=refundTo, data=data)


@internal
@view
def _window(batch: uint256) -> Open:
    word: uint256 = self.opened[batch]
    return Open(
        poster=convert(word & (2**160 - 1), address), until=convert((word >> 160) & (2**48 - 1), uint48),
        untilBlock=convert(word >> 208, uint48))


@internal
@view
def _is_over(opened: Open) -> bool:
    return block.timestamp >= convert(opened.until, uint256) and block.number >= convert(opened.untilBlock, uint256)


@internal
def _pay_owed(owner: address, to: address):
    amount: uint256 = self.owed[owner]
    self.owed[owner] = 0
    raw_call(to, b"", value=amount)


@internal
def _pay(to: address, amount: uint256) -> bool:
    """
    Leaves the receiver's code the 2,300 gas that come with coins, so that it cannot make the transaction of others slow or expensive.
    Holds the coins of an alias, and those that a receiver rejects, for `withdraw`.
    """
    success: bool = not aliases.isAlias[to] and raw_call(to, b"", value=amount, gas=0, revert_on_failure=False)
    if not success:
        self.owed[to] += amount
    return success
