# pragma version ==0.4.3
# pragma evm-version prague
"""
@title A treasury of coins and ERC-20 tokens, governed by the holders of a voting token.
@notice Holders lock tokens to vote. Each lock is a ticket, which can vote only on later proposals, so tokens borrowed for one proposal
        come too late. A proposal that has passed is paid after a delay, and expires if nobody executes it.
        All votes take place on the home shard. The DAO's twins on other shards forward their income there. A plain ERC-20 cannot move, so
        a twin pays it out when a proposal on the home shard says so. A twin accepts and forwards nothing until the home has connected
        to it, because the DAO may be impossible to deploy on the home shard.
@dev The treasury is whatever the contract holds, except for locked tokens and for grants that wait to be withdrawn. It is computed from
     balances, because token transfers and coins from another shard run no code here. The zero address as an asset means coins.
"""

import library_purse as purse
import token_support

initializes: purse
exports: purse.owed

interface Outbox:
    def transfer(shard: uint32, to: address): payable
    def send(shard: uint32, to: address, amount: uint256, gasLimit: uint64, refundTo: address, data: Bytes[132]): payable
    def quote(shard: uint32, gasLimit: uint64) -> uint256: view

interface Inbox:
    def aliasOf(shard: uint32, account: address) -> address: pure

interface Token:
    def sendTo(shard: uint32, to: address, amount: uint256) -> bytes32: payable

event Proposed:
    number: indexed(uint256)
    proposer: indexed(address)
    to: indexed(address)
    amount: uint256
    text: String[256]

# Follows `Proposed` if the amount is in a token instead of coins.
event ProposedInToken:
    number: indexed(uint256)
    asset: indexed(address)

# Follows `Proposed` if a twin on another shard is to pay.
event ProposedOnShard:
    number: indexed(uint256)
    shard: indexed(uint32)

event Voted:
    number: indexed(uint256)
    voter: indexed(address)
    votes: uint256
    isInFavour: bool

struct Ticket:
    owner: address
    amount: uint256
    since: uint256
    # The tokens stay locked until every proposal that they voted on has closed.
    until: uint256

struct Proposal:
    to: address
    amount: uint256
    began: uint256
    closes: uint256
    # The tokens that were locked before the proposal began. Only they can vote.
    locked: uint256
    inFavour: uint256
    against: uint256
    isPaid: bool
    asset: address

COINS: constant(address) = empty(address)
SECONDS_MAX: constant(uint256) = 31_536_000
# The time after the delay in which a passed proposal can be executed: 14 days.
EXECUTION_SECONDS: constant(uint256) = 1_209_600
# The gas limit of messages to a twin, which is about twice what `receiveGrant` uses.
GRANT_GAS: constant(uint64) = 250_000
OUTBOX: constant(Outbox) = Outbox(0x0000000000000000000000000000000000005A01)
INBOX: constant(Inbox) = Inbox(0x0000000000000000000000000000000000005a02)
DETERMINISTIC_DEPLOYER: constant(address) = 0x4e59b44847b379578588920cA78FbF26c0B4956C

IS_HOME: immutable(bool)
homeShard: public(immutable(uint32))
token: public(immutable(address))
# The price of a proposal in wei. It goes to the treasury.
fee: public(immutable(uint256))
votingSeconds: public(immutable(uint256))
delaySeconds: public(immutable(uint256))
# The share of the locked tokens that must vote, in basis points.
quorumBp: public(immutable(uint256))
# The number of token units that must vote in favour, however few are locked.
quorumMin: public(immutable(uint256))

# Whether this twin has heard from the DAO on the home shard.
isConnected: public(bool)
# Grants that have not been withdrawn yet, by asset.
owedTotal: public(HashMap[address, uint256])
lockedTotal: public(uint256)
# The tokens that were locked at the timestamp `newestSince`. They cannot vote on proposals with the same timestamp.
newest: uint256
newestSince: uint256
ticketCount: public(uint256)
tickets: public(HashMap[uint256, Ticket])
proposalCount: public(uint256)
proposals: public(HashMap[uint256, Proposal])
# The shard that pays each proposal. Only that shard sets the proposal's `isPaid`.
shardOf: public(HashMap[uint256, uint32])
hasVoted: public(HashMap[uint256, HashMap[uint256, bool]])


@deploy
def __init__(
    _token: address, _fee: uint256, voting_seconds: uint256, delay_seconds: uint256, quorum_bp: uint256, quorum_min: uint256, home: uint32
):
    """
    @param quorum_min The smallest stake that may spend the treasury, in the token's smallest unit. Choose it from the token's supply on
           all shards together, which the contract cannot read.
    @param home The shard on which holders vote. The voting token must exist there.
    """
    # Outbox knows every chain except this one, and the beacon chain is the last. A chain without shards has no Outbox.
    is_elsewhere: bool = self._is_other_chain(home)
    if is_elsewhere:
        assert self._is_other_chain(home + 1) or self._is_other_chain(home + 2), "the home shard does not exist"
        # After a plain CREATE, this address may stay empty on the home shard, or belong to another contract.
        assert msg.sender == DETERMINISTIC_DEPLOYER, "deploy on the home shard, or use `shardnet deploy`"
    else:
        assert self._is_other_chain(home + 1) or not OUTBOX.address.is_contract, "the home shard does not exist"
        assert _token.is_contract, "the voting token must exist on the home shard"
    IS_HOME = not is_elsewhere
    homeShard = home
    assert _token != empty(address), "no token"
    assert 0 < voting_seconds and voting_seconds <= SECONDS_MAX and delay_seconds <= SECONDS_MAX, "a vote of 1 second to a year"
    assert quorum_bp <= 10_000, "a quorum above all votes"
    assert quorum_min > 0, "the minimum quorum must be more than 0"
    token = _token
    fee = _fee
    votingSeconds = voting_seconds
    delaySeconds = delay_seconds
    quorumBp = quorum_bp
    quorumMin = quorum_min


@external
@payable
def __default__():
    """
    @notice Accepts a plain payment for the treasury. It emits no event, so the 2,300 gas of Solidity's `transfer` are enough.
    """
    assert len(msg.data) == 0, "no such function"
    # This is `_check_connected`, in the only form that fits the 2,300 gas.
    if IS_HOME:
        return
    assert self.isConnected, "call connect on the home shard first"


@external
@payable
def fill():
    """
    @notice Adds coins to the treasury, and emits `Moved`. A twin forwards them to the home shard.
    """
    self._check_connected()
    purse._note(convert(b"treasury", bytes32), msg.sender, self, COINS, msg.value)
    if not IS_HOME:
        extcall OUTBOX.transfer(homeShard, self, value=msg.value)


@external
@payable
@nonreentrant
def sendHome(asset: address):
    """
    @notice Forwards a twin's coins, or a cross-shard token, to the home shard. For a token, attach the fee that its `quoteTo` returns.
            The unused part of the fee goes to the treasury.
    """
    assert not IS_HOME, "this is the home shard"
    self._check_connected()
    amount: uint256 = self._treasury(asset)
    assert amount > 0, "nothing to send"
    if asset == COINS:
        extcall OUTBOX.transfer(homeShard, self, value=amount)
    else:
        extcall Token(asset).sendTo(homeShard, self, amount, value=msg.value)


@external
@payable
def connect(shard: uint32):
    """
    @notice Tells the twin on `shard` that its home exists. Anybody can call this, and repeat it if the message fails. Attach the message's
            fee, whose unused part is refunded.
    """
    assert IS_HOME, "call connect on the home shard"
    extcall OUTBOX.send(shard, self, 0, GRANT_GAS, msg.sender, method_id("receiveConnection()"), value=msg.value)


@external
def receiveConnection():
    """
    @notice Lets this twin accept and forward income. Only the DAO on the home shard can call this.
    """
    self._check_from_home()
    self.isConnected = True


@external
@nonreentrant
def lock(amount: uint256) -> uint256:
    """
    @notice Locks the caller's tokens as votes. Returns the ticket's number.
    """
    assert IS_HOME, "vote on the home shard"
    assert amount > 0, "nothing to lock"
    purse._pull(token, amount)
    self.ticketCount += 1
    self.lockedTotal += amount
    if self.newestSince < block.timestamp:
        self.newest = 0
        self.newestSince = block.timestamp
    self.newest += amount
    self.tickets[self.ticketCount] = Ticket(owner=msg.sender, amount=amount, since=block.timestamp, until=0)
    purse._note(convert(b"votes", bytes32), msg.sender, self, token, amount)
    return self.ticketCount


@external
@nonreentrant
def unlock(number: uint256, to: address):
    """
    @notice Ends a ticket, and sends its tokens to `to`.
    """
    ticket: Ticket = self.tickets[number]
    assert ticket.owner == msg.sender, "not the ticket's owner"
    assert block.timestamp >= ticket.until, "it has voted on a proposal that is open"
    self.tickets[number] = empty(Ticket)
    self.lockedTotal -= ticket.amount
    if ticket.since == block.timestamp:
        self.newest -= ticket.amount
    purse._note(convert(b"votes", bytes32), self, to, token, ticket.amount)
    purse._give(token, to, ticket.amount)


@external
@payable
def propose(to: address, amount: uint256, text: String[256], asset: address = COINS, shard: uint32 = homeShard) -> uint256:
    """
    @notice Proposes a payment from the treasury, in coins or in the token `asset`. Attach the fee. Returns the proposal's number.
    @param shard The shard whose twin holds the token and pays it, to an address on that shard.
    """
    assert IS_HOME, "vote on the home shard"
    assert msg.value == fee, "attach the fee"
    purse._check_receiver(to)
    if fee > 0:
        log purse.Paid(stream=convert(b"proposal fee", bytes32), payer=msg.sender, payee=self, token=COINS, amount=fee)
    self.proposalCount += 1
    closes: uint256 = block.timestamp + votingSeconds
    late: uint256 = self.newest if self.newestSince == block.timestamp else 0
    self.proposals[self.proposalCount] = Proposal(
        to=to, amount=amount, began=block.timestamp, closes=closes, locked=self.lockedTotal - late, inFavour=0, against=0,
        isPaid=False, asset=asset
    )
    log Proposed(number=self.proposalCount, proposer=msg.sender, to=to, amount=amount, text=text)
    if asset != COINS:
        log ProposedInToken(number=self.proposalCount, asset=asset)
    self.shardOf[self.proposalCount] = shard
    if shard != homeShard:
        log ProposedOnShard(number=self.proposalCount, shard=shard)
    return self.proposalCount


@external
def vote(number: uint256, ticket: uint256, isInFavour: bool):
    """
    @notice Votes with all tokens of a ticket, once.
    """
    proposal: Proposal = self.proposals[number]
    votes: Ticket = self.tickets[ticket]
    assert votes.owner == msg.sender, "not the ticket's owner"
    assert block.timestamp < proposal.closes, "the vote is over, or there is none"
    assert votes.since < proposal.began, "locked too late for this proposal"
    assert not self.hasVoted[number][ticket], "voted already"
    self.hasVoted[number][ticket] = True
    self.tickets[ticket].until = max(votes.until, proposal.closes)
    if isInFavour:
        self.proposals[number].inFavour += votes.amount
    else:
        self.proposals[number].against += votes.amount
    log Voted(number=number, voter=msg.sender, votes=votes.amount, isInFavour=isInFavour)


@external
@payable
@nonreentrant
def execute(number: uint256):
    """
    @notice Credits a passed proposal's payment to its receiver, who can then withdraw it. Anybody can call this between the end of the
            delay and the proposal's expiry. Attach `executionFee`.
    @dev A payment on another shard takes a message, which can fail. So it can be sent again, and the twin pays only once.
    """
    proposal: Proposal = self.proposals[number]
    assert self._has_passed(proposal), "it has not passed"
    assert block.timestamp >= proposal.closes + delaySeconds, "the delay is not over"
    assert block.timestamp < proposal.closes + delaySeconds + EXECUTION_SECONDS, "the proposal has expired"
    shard: uint32 = self.shardOf[number]
    if shard == homeShard:
        assert msg.value == 0, "attach no coins"
        self._grant(number, proposal.to, proposal.asset, proposal.amount)
        return
    data: Bytes[132] = abi_encode(
        number, proposal.to, proposal.asset, proposal.amount, method_id=method_id("receiveGrant(uint256,address,address,uint256)")
    )
    extcall OUTBOX.send(shard, self, 0, GRANT_GAS, msg.sender, data, value=msg.value)


@external
@nonreentrant
def receiveGrant(number: uint256, to: address, asset: address, amount: uint256):
    """
    @notice Credits a payment that the home shard has decided. Only the DAO on that shard can call this.
    """
    self._check_from_home()
    self._grant(number, to, asset, amount)


@external
@nonreentrant
def withdraw(account: address, asset: address, to: address) -> uint256:
    """
    @notice Pays an account's grants, and returns the amount. The account chooses the receiver. Others can only have a contract paid.
    """
    self.owedTotal[asset] -= purse.owed[account][asset]
    amount: uint256 = purse._withdraw(account, asset, to)
    if asset != COINS:
        # Some tokens have a second address, under which the locked tokens would look like treasury.
        assert purse._held(token) >= self.lockedTotal, "locked tokens cannot be paid out"
    return amount


@external
@view
def executionFee(number: uint256) -> uint256:
    """
    @notice Returns the wei that `execute` needs in this block. That is zero unless another shard pays the proposal.
    """
    if self.shardOf[number] == homeShard:
        return 0
    return staticcall OUTBOX.quote(self.shardOf[number], GRANT_GAS)


@external
@view
def treasury(asset: address = COINS) -> uint256:
    """
    @notice Returns the amount of coins, or of the token `asset`, that proposals can spend.
    """
    return self._treasury(asset)


@external
@view
def hasPassed(number: uint256) -> bool:
    return self._has_passed(self.proposals[number])


@internal
def _grant(number: uint256, to: address, asset: address, amount: uint256):
    """
    Credits a proposal's payment, once. It must not run during a token transfer, when the balance does not match the totals.
    """
    assert not self.proposals[number].isPaid, "paid already"
    assert amount <= self._treasury(asset), "the treasury has less"
    self.proposals[number].isPaid = True
    self.owedTotal[asset] += amount
    purse._credit(convert(b"grant", bytes32), self, to, asset, amount)


@internal
@view
def _check_from_home():
    assert not IS_HOME and msg.sender == staticcall INBOX.aliasOf(homeShard, self), "only the DAO on the home shard"


@internal
@view
def _check_connected():
    assert IS_HOME or self.isConnected, "call connect on the home shard first"


@internal
@view
def _is_other_chain(number: uint32) -> bool:
    return OUTBOX.address.is_contract and token_support._is_other_chain(convert(number, uint256))


@internal
@view
def _treasury(asset: address) -> uint256:
    held: uint256 = purse._held(asset)
    reserved: uint256 = self.owedTotal[asset]
    if asset == token:
        reserved += self.lockedTotal
    return held - min(held, reserved)


@internal
@view
def _has_passed(proposal: Proposal) -> bool:
    if proposal.began == 0 or block.timestamp < proposal.closes or proposal.inFavour <= proposal.against:
        return False
    # The share of the locked tokens, rounded up. It is computed in two parts, so that no supply can overflow it.
    turnout_min: uint256 = proposal.locked // 10_000 * quorumBp + (proposal.locked % 10_000 * quorumBp + 9_999) // 10_000
    return proposal.inFavour >= quorumMin and proposal.inFavour + proposal.against >= turnout_min
