# pragma version ==0.4.3
# pragma evm-version prague
"""
@title A treasury of coins and ERC-20 tokens, governed by the holders of a voting token.
@notice Holders lock tokens to vote. Each lock is a ticket, which can vote only on later proposals, so tokens borrowed for one proposal
        come too late. A proposal that has passed is paid after a delay.
@dev The treasury is whatever the contract holds, except for locked tokens and for grants that wait to be withdrawn. It is computed from
     balances, because token transfers and coins from another shard run no code here. The zero address as an asset means coins.
"""

from ethereum.ercs import IERC20
import purse_v2 as purse

initializes: purse
exports: purse.owed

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

token: public(immutable(address))
# The price of a proposal in wei. It goes to the treasury.
fee: public(immutable(uint256))
votingSeconds: public(immutable(uint256))
delaySeconds: public(immutable(uint256))
# The share of the locked tokens that must vote, in basis points.
quorumBp: public(immutable(uint256))
# The number of token units that must vote in favour, however few are locked.
quorumMin: public(immutable(uint256))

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
hasVoted: public(HashMap[uint256, HashMap[uint256, bool]])


@deploy
def __init__(_token: address, _fee: uint256, voting_seconds: uint256, delay_seconds: uint256, quorum_bp: uint256, quorum_min: uint256):
    """
    @param quorum_min The smallest stake that may spend the treasury, in the token's smallest unit. Choose it from the token's supply on
           all shards together, which the contract cannot read.
    """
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


@external
@payable
def fill():
    """
    @notice Adds coins to the treasury, and emits `Moved`.
    """
    purse._note(convert(b"treasury", bytes32), msg.sender, self, COINS, msg.value)


@external
@nonreentrant
def lock(amount: uint256) -> uint256:
    """
    @notice Locks the caller's tokens as votes. Returns the ticket's number.
    """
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
    assert to != empty(address), "no receiver"
    self.tickets[number] = empty(Ticket)
    self.lockedTotal -= ticket.amount
    if ticket.since == block.timestamp:
        self.newest -= ticket.amount
    purse._note(convert(b"votes", bytes32), self, to, token, ticket.amount)
    purse._give(token, to, ticket.amount)


@external
@payable
def propose(to: address, amount: uint256, text: String[256], asset: address = COINS) -> uint256:
    """
    @notice Proposes a payment from the treasury, in coins or in the token `asset`. Attach the fee. Returns the proposal's number.
    """
    assert msg.value == fee, "attach the fee"
    assert to != empty(address), "no receiver"
    assert to != self, "the treasury cannot pay itself"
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
@nonreentrant
def execute(number: uint256):
    """
    @notice Credits a passed proposal's payment to its receiver, who can then withdraw it. Anybody can call this after the delay.
    @dev It must not run during a token transfer of `lock`, `unlock` or `withdraw`, when the balance does not match the totals.
    """
    proposal: Proposal = self.proposals[number]
    assert self._has_passed(proposal), "it has not passed"
    assert block.timestamp >= proposal.closes + delaySeconds, "the delay is not over"
    assert not proposal.isPaid, "paid already"
    assert proposal.amount <= self._treasury(proposal.asset), "the treasury has less"
    self.proposals[number].isPaid = True
    self.owedTotal[proposal.asset] += proposal.amount
    purse._credit(convert(b"grant", bytes32), self, proposal.to, proposal.asset, proposal.amount)


@external
@nonreentrant
def withdraw(account: address, asset: address, to: address) -> uint256:
    """
    @notice Pays an account's grants, and returns the amount. The account chooses the receiver. Others can only have a contract paid.
    @dev An account without code may be an alias. Coins on an alias go to the refund address of its next message, which a stranger may send.
    """
    assert to != empty(address), "no receiver"
    assert to == account or msg.sender == account, "only the account names another receiver"
    assert account.is_contract or msg.sender == account, "only the account can withdraw"
    amount: uint256 = purse.owed[account][asset]
    assert amount > 0, "nothing to withdraw"
    purse.owed[account][asset] = 0
    self.owedTotal[asset] -= amount
    purse._give(asset, to, amount)
    if asset != COINS:
        # Some tokens have a second address, under which the locked tokens would look like treasury.
        assert staticcall IERC20(token).balanceOf(self) >= self.lockedTotal, "locked tokens cannot be paid out"
    return amount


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
@view
def _treasury(asset: address) -> uint256:
    held: uint256 = self.balance if asset == COINS else staticcall IERC20(asset).balanceOf(self)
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
