# pragma version ==0.4.3
# pragma evm-version prague
"""
@title A rollup for payments whose batches come with a validity proof (docs/apps/zk.md).
@notice A batch is final once it is posted, and its withdrawals are paid at once. If the operator stops serving the queue, anybody can
        freeze the rollup. Each account then exits with a Merkle path. All data for that path is in storage, which nodes never prune.
"""

import aliases
import purse_v2 as purse

initializes: aliases
initializes: purse
exports: (aliases.isAlias, purse.owed, purse.withdraw)

FIELD: constant(uint256) = 52435875175126190479447740508185965837690552500527637822603658699938581184513
G1_ADD: constant(address) = 0x000000000000000000000000000000000000000b
G1_MSM: constant(address) = 0x000000000000000000000000000000000000000C
PAIRING: constant(address) = 0x000000000000000000000000000000000000000F
SLOTS_MAX: constant(uint256) = 16
LEVELS: constant(uint256) = 6
NODE: constant(uint256) = 0
LEAF: constant(uint256) = 1
# The circuit relies on this cap: no balance can wrap around the field.
COINS_MAX: constant(uint256) = 2**96
PAGE: constant(uint256) = 128

# The operator earns FEE for each operation, and ACCOUNT_FEE for each new account.
FEE: constant(uint256) = 10**15
ACCOUNT_FEE: constant(uint256) = 10**17
# Deposits are refused while this many requests wait. A forced withdrawal always gets in, but each account has one at a time.
WAITING_MAX: constant(uint256) = 256
# A request's clock starts this much later for each request ahead of it, so that a flood cannot freeze an honest operator.
TURN_SECONDS: constant(uint256) = 10
EXIT_SECONDS_MAX: constant(uint256) = 86400

# An operation's word has the kind at bit 0, the sender at 8, the receiver at 24, the fee at 40 and the amount at 104.
WITHDRAWAL: constant(uint256) = 1
FORCED: constant(uint256) = 2
DEPOSIT: constant(uint256) = 4
TRANSFER: constant(uint256) = 5
# A record is LONG plus one word, or up to four short entries of 63 bits, the oldest in the highest bits. An entry has the kind at bit 0,
# the sender at 3, the receiver at 15 and the amount in UNITs at 27. The entry of a request is only its kind: the queue has the rest.
LONG: constant(uint256) = 2**255
UNIT: constant(uint256) = 10**12

# A deposit or a forced withdrawal.
struct Request:
    word: uint256
    key: uint256
    # The time at which its clock starts.
    start: uint256
    # The fees that came with it.
    charge: uint256

# These share one storage slot, which saves 10,500 gas per batch.
struct Counts:
    batches: uint256
    records: uint256
    # Requests that were made, and those of them that are in batches.
    queued: uint256
    taken: uint256
    # Accounts count from 1.
    accounts: uint256
    isFrozen: bool

# The points of Groth16, with alpha, gamma and delta negated.
struct VerifyingKey:
    alphaBeta: Bytes[384]
    gamma: Bytes[256]
    delta: Bytes[256]
    one: Bytes[128]
    digest: Bytes[128]
    point: Bytes[128]
    result: Bytes[128]

event Requested:
    place: indexed(uint256)
    word: uint256

event Posted:
    root: uint256

event Frozen:
    root: uint256

OPERATOR: public(immutable(address))
SLOTS: public(immutable(uint256))
# After this time on a request's clock, anybody may freeze the rollup. After a sixth of it, the request must be in the next batch, unless
# that is full of requests.
EXIT_SECONDS: public(immutable(uint256))
# Signatures and proofs cover this number. It differs on another network, and after a reset of the chain.
DOMAIN: immutable(uint256)
KEY: immutable(VerifyingKey)
ROUNDS: immutable(uint256[5][68])
MATRIX: immutable(uint256[5][5])

root: uint256
counts: uint256
records: HashMap[uint256, uint256]
queue: HashMap[uint256, Request]
owners: HashMap[uint256, address]
indexOf: public(HashMap[address, uint256])
# By account: the length of the queue after its last forced withdrawal.
forcedAt: HashMap[uint256, uint256]
hasExited: public(HashMap[uint256, bool])


@deploy
def __init__(
    operator: address, slots: uint256, exitSeconds: uint256, root: uint256, key: VerifyingKey, rounds: uint256[5][68], matrix: uint256[5][5]
):
    assert slots != 0 and slots <= SLOTS_MAX and exitSeconds <= EXIT_SECONDS_MAX and root < FIELD, "malformed"
    OPERATOR = operator
    SLOTS = slots
    EXIT_SECONDS = exitSeconds
    DOMAIN = convert(keccak256(abi_encode(chain.id, self, block.prevhash, block.timestamp)), uint256) % FIELD
    KEY = key
    ROUNDS = rounds
    MATRIX = matrix
    self.root = root


@external
@payable
def deposit(key: uint256):
    """
    @notice Adds the attached coins, less the fees, to the caller's account. Opens it if need be, and sets the key that signs for it.
    """
    counts: Counts = self._counts()
    assert key < FIELD, "not a key"
    assert self.balance < COINS_MAX, "too many coins"
    assert counts.queued - counts.taken < WAITING_MAX, "the queue is full"
    index: uint256 = self.indexOf[msg.sender]
    charge: uint256 = FEE
    if index == 0:
        index = counts.accounts + 1
        assert index < 4**LEVELS, "no free account"
        counts.accounts = index
        self.indexOf[msg.sender] = index
        self.owners[index] = msg.sender
        aliases._note_caller()
        charge += ACCOUNT_FEE
    assert msg.value >= charge, "attach the fees"
    self._request(counts, DEPOSIT | (index << 24) | ((msg.value - charge) << 104), key, charge)


@external
@payable
def force():
    """
    @notice Makes the operator pay out the caller's whole balance. Attach the fee.
    """
    counts: Counts = self._counts()
    index: uint256 = self.indexOf[msg.sender]
    assert index != 0, "no account"
    assert msg.value == FEE, "attach the fees"
    assert self.forcedAt[index] <= counts.taken, "already requested"
    self.forcedAt[index] = counts.queued + 1
    self._request(counts, FORCED | (index << 8), 0, FEE)


@external
def post(root: uint256, words: DynArray[uint256, SLOTS_MAX], digest: uint256, proof: Bytes[512]):
    """
    @notice Accepts a proven batch, and pays its withdrawals and fees.
    """
    counts: Counts = self._counts()
    assert msg.sender == OPERATOR, "not the operator"
    assert not counts.isFrozen, "frozen"
    # The precompiles and the polynomial reduce every number. An unreduced root would pass them, and then match no Merkle path.
    assert root < FIELD and digest < FIELD and len(words) == SLOTS and len(proof) == 512, "malformed"
    data: DynArray[uint256, 3 + 2 * SLOTS_MAX] = [DOMAIN, self.root, root]
    full: uint256 = counts.taken + SLOTS
    fees: uint256 = 0
    payouts: DynArray[uint256, SLOTS_MAX] = []
    for word: uint256 in words:
        assert word < 2**200, "malformed"
        kind: uint256 = word & 255
        key: uint256 = 0
        if kind == TRANSFER:
            # Index 0 wraps around, and fails too.
            assert unsafe_sub((word >> 24) & 65535, 1) < counts.accounts and (word >> 40) & (2**64 - 1) == FEE, "malformed"
            fees = unsafe_add(fees, FEE)
        elif kind == WITHDRAWAL:
            assert (word >> 24) & (2**80 - 1) == FEE << 16, "malformed"
            fees += FEE
            payouts.append(word)
        elif word != 0:
            request: Request = self.queue[counts.taken]
            # Only the circuit knows the amount of a forced withdrawal.
            assert counts.taken < counts.queued and request.word == (word % 2**104 if kind == FORCED else word), "not the next request"
            key = request.key
            fees += request.charge
            counts.taken += 1
            if kind == FORCED:
                payouts.append(word)
        data.append(word)
        data.append(key)
    if counts.taken < counts.queued and counts.taken < full:
        assert block.timestamp <= self.queue[counts.taken].start + EXIT_SECONDS // 6, "a request is left out"
    point: uint256 = convert(keccak256(abi_encode(digest, data)), uint256) % FIELD
    result: uint256 = 0
    for each: uint256 in data:
        result = uint256_addmod(uint256_mulmod(result, point, FIELD), each, FIELD)
    assert self._is_proven(proof, digest, point, result), "invalid proof"
    self.root = root
    counts.records = self._record(counts.records, words)
    counts.batches = unsafe_add(counts.batches, 1)
    self._save(counts)
    log Posted(root=root)
    for word: uint256 in payouts:
        self._pay(self.owners[(word >> 8) & 65535], word >> 104)
    self._pay(OPERATOR, fees)


@external
def freeze():
    """
    @notice Ends a rollup whose operator has left a request waiting.
    """
    counts: Counts = self._counts()
    assert not counts.isFrozen, "frozen"
    assert counts.taken < counts.queued and self.queue[counts.taken].start + EXIT_SECONDS < block.timestamp, "the operator has time"
    counts.isFrozen = True
    self._save(counts)
    log Frozen(root=self.root)


@external
def exit(index: uint256, key: uint256, nonce: uint256, amount: uint256, path: uint256[4][LEVELS]):
    """
    @notice Pays the balance of an account of a frozen rollup to its owner. `path` has the four children of each node above it.
    """
    assert self._counts().isFrozen and index < 4**LEVELS and not self.hasExited[index], "no exit"
    assert amount < COINS_MAX, "not in the tree"  # The hash cannot tell amount from amount + FIELD.
    node: uint256 = self._hash(LEAF, [key, nonce, amount, 0])
    for level: uint256 in range(LEVELS):
        assert path[level][(index >> (2 * level)) % 4] == node, "not in the tree"
        node = self._hash(NODE, path[level])
    assert node == self.root, "not in the tree"
    self.hasExited[index] = True
    self._pay(self.owners[index], amount)


@external
def refund(place: uint256):
    """
    @notice Returns the coins and fees of a request that no batch of a frozen rollup took.
    """
    counts: Counts = self._counts()
    request: Request = self.queue[place]
    assert counts.isFrozen and place >= counts.taken and request.charge != 0, "no refund"
    self.queue[place].charge = 0
    # A request names either a sender or a receiver.
    self._pay(self.owners[((request.word >> 8) | (request.word >> 24)) & 65535], (request.word >> 104) + request.charge)


@external
@view
def state() -> (uint256, uint256, Counts):
    """
    @notice Returns the domain of signatures, the root of the accounts, and the counts.
    """
    return DOMAIN, self.root, self._counts()


@external
@view
def recordsFrom(first: uint256) -> DynArray[uint256, PAGE]:
    page: DynArray[uint256, PAGE] = []
    for place: uint256 in range(first, self._end(first, self._counts().records), bound=PAGE):
        page.append(self.records[place])
    return page


@external
@view
def requestsFrom(first: uint256) -> DynArray[Request, PAGE]:
    page: DynArray[Request, PAGE] = []
    for place: uint256 in range(first, self._end(first, self._counts().queued), bound=PAGE):
        page.append(self.queue[place])
    return page


@external
@view
def ownersFrom(first: uint256) -> DynArray[address, PAGE]:
    page: DynArray[address, PAGE] = []
    for index: uint256 in range(first, self._end(first, self._counts().accounts + 1), bound=PAGE):
        page.append(self.owners[index])
    return page


@internal
@pure
def _end(first: uint256, count: uint256) -> uint256:
    return max(first, min(first + PAGE, count))


@internal
@view
def _counts() -> Counts:
    packed: uint256 = self.counts
    mask: uint256 = 2**48 - 1
    return Counts(
        batches=packed & mask, records=(packed >> 48) & mask, queued=(packed >> 96) & mask, taken=(packed >> 144) & mask,
        accounts=(packed >> 192) & mask, isFrozen=packed >> 240 != 0)


@internal
def _save(counts: Counts):
    self.counts = (
        counts.batches | (counts.records << 48) | (counts.queued << 96) | (counts.taken << 144) | (counts.accounts << 192)
        | (convert(counts.isFrozen, uint256) << 240))


@internal
def _request(counts: Counts, word: uint256, key: uint256, charge: uint256):
    assert not counts.isFrozen, "frozen"
    start: uint256 = block.timestamp + (counts.queued - counts.taken) * TURN_SECONDS
    self.queue[counts.queued] = Request(word=word, key=key, start=start, charge=charge)
    log Requested(place=counts.queued, word=word)
    counts.queued += 1
    self._save(counts)


@internal
def _record(count: uint256, words: DynArray[uint256, SLOTS_MAX]) -> uint256:
    """Appends the words of a proven batch to the `count` records, and returns their new number."""
    record: uint256 = 0
    for word: uint256 in words:
        if word == 0:
            continue
        entry: uint256 = word & 255
        if entry & 1 == 1:  # a transfer or a withdrawal
            amount: uint256 = word >> 104
            if amount % UNIT == 0 and amount < 2**36 * UNIT:
                # The circuit has checked that sender and receiver have 12 bits.
                entry |= ((word >> 5) & (4095 << 3)) | ((word >> 9) & (4095 << 15)) | (unsafe_div(amount, UNIT) << 27)
            else:
                entry = LONG | word
        if record >= 2**189 or (entry >= LONG and record != 0):
            self.records[count] = record
            count += 1
            record = 0
        record = (record << 63) | entry
    if record != 0:
        self.records[count] = record
        count += 1
    return count


@internal
@view
def _is_proven(proof: Bytes[512], digest: uint256, point: uint256, result: uint256) -> bool:
    """The pairing precompile rejects points that are off their curve or outside its subgroup."""
    inputs: Bytes[128] = raw_call(
        G1_MSM, concat(KEY.digest, convert(digest, bytes32), KEY.point, convert(point, bytes32), KEY.result, convert(result, bytes32)),
        max_outsize=128, is_static_call=True)
    inputs = raw_call(G1_ADD, concat(inputs, KEY.one), max_outsize=128, is_static_call=True)
    return convert(raw_call(
        PAIRING, concat(slice(proof, 0, 384), KEY.alphaBeta, inputs, KEY.gamma, slice(proof, 384, 128), KEY.delta),
        max_outsize=32, is_static_call=True), uint256) == 1


@internal
@view
def _hash(tag: uint256, words: uint256[4]) -> uint256:
    """Poseidon, as in the circuit."""
    state: uint256[5] = [tag, words[0], words[1], words[2], words[3]]
    for index: uint256 in range(68):
        s: uint256[5] = ROUNDS[index]
        for place: uint256 in range(5):
            x: uint256 = uint256_addmod(state[place], s[place], FIELD)
            if place == 0 or index < 4 or index >= 64:
                square: uint256 = uint256_mulmod(x, x, FIELD)
                x = uint256_mulmod(uint256_mulmod(square, square, FIELD), x, FIELD)
            s[place] = x
        for place: uint256 in range(5):
            m: uint256[5] = MATRIX[place]
            # Two reduced numbers fit into a word together.
            state[place] = uint256_addmod(uint256_addmod(
                unsafe_add(uint256_mulmod(m[0], s[0], FIELD), uint256_mulmod(m[1], s[1], FIELD)),
                unsafe_add(uint256_mulmod(m[2], s[2], FIELD), uint256_mulmod(m[3], s[3], FIELD)), FIELD),
                uint256_mulmod(m[4], s[4], FIELD), FIELD)
    return state[0]


@internal
def _pay(to: address, amount: uint256):
    """
    Gives the receiver only the 2,300 gas that come with coins, so that it can neither hold up a batch nor change any storage.
    Holds the coins of an alias, and those that a receiver rejects, for `withdraw`.
    """
    if amount == 0:
        return
    # The operator's fees are paid in its own call, so a batch saves that lookup.
    is_held: bool = (to != OPERATOR or to != msg.sender) and aliases.isAlias[to]
    if is_held or not raw_call(to, b"", value=amount, gas=0, revert_on_failure=False):
        purse._return(empty(bytes32), to, empty(address), amount)
