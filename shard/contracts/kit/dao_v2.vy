# pragma version ==0.4.3
# pragma evm-version prague
"""
@title A treasury of coins that holders of a token decide about.
@notice Votes are locked tokens. Each lock is a ticket, which counts only for proposals that are younger than it: whoever borrows tokens for
        a proposal is too late. What passed is paid after a delay, in which those who disagree can leave.
"""

import purse_v2 as purse

initializes: purse
exports: (purse.owed, purse.withdraw)

event Proposed:
    number: indexed(uint256)
    proposer: indexed(address)
    to: indexed(address)
    amount: uint256
    text: String[256]

event Voted:
    number: indexed(uint256)
    voter: indexed(address)
    votes: uint256
    isInFavour: bool

struct Ticket:
    owner: address
    amount: uint256
    since: uint256
    # The tokens stay until the proposals that they voted on are closed.
    until: uint256

struct Proposal:
    to: address
    amount: uint256
    began: uint256
    closes: uint256
    # Tokens that were locked before it began, and so can vote.
    locked: uint256
    inFavour: uint256
    against: uint256
    isPaid: bool

COINS: constant(address) = empty(address)
SECONDS_MAX: constant(uint256) = 31_536_000

token: public(immutable(address))
# Of a proposal, in wei. It goes to the treasury.
fee: public(immutable(uint256))
votingSeconds: public(immutable(uint256))
delaySeconds: public(immutable(uint256))
# Part of the locked tokens that must vote, in hundredths of a percent.
quorumBp: public(immutable(uint256))

treasury: public(uint256)
lockedTotal: public(uint256)
# What was locked at the newest time, which is too late for proposals of that time.
newest: uint256
newestSince: uint256
ticketCount: public(uint256)
tickets: public(HashMap[uint256, Ticket])
proposalCount: public(uint256)
proposals: public(HashMap[uint256, Proposal])
hasVoted: public(HashMap[uint256, HashMap[uint256, bool]])


@deploy
def __init__(_token: address, _fee: uint256, voting_seconds: uint256, delay_seconds: uint256, quorum_bp: uint256):
    assert _token != empty(address), "no token"
    assert 0 < voting_seconds and voting_seconds <= SECONDS_MAX and delay_seconds <= SECONDS_MAX, "a vote of 1 second to a year"
    assert quorum_bp <= 10_000, "a quorum above all votes"
    token = _token
    fee = _fee
    votingSeconds = voting_seconds
    delaySeconds = delay_seconds
    quorumBp = quorum_bp


@external
@payable
def fill():
    """
    @notice Gives coins to the treasury.
    """
    self.treasury += msg.value
    purse._note(convert(b"treasury", bytes32), msg.sender, self, COINS, msg.value)


@external
@nonreentrant
def lock(amount: uint256) -> uint256:
    """
    @notice Locks tokens of the caller as votes. Returns the ticket's number.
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
    @notice Ends a ticket and gives its tokens back.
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
def propose(to: address, amount: uint256, text: String[256]) -> uint256:
    """
    @notice Proposes a payment from the treasury, for the fee. Returns the proposal's number.
    """
    assert msg.value == fee, "attach the fee"
    assert to != empty(address), "no receiver"
    self.treasury += fee
    if fee > 0:
        log purse.Paid(stream=convert(b"proposal fee", bytes32), payer=msg.sender, payee=self, token=COINS, amount=fee)
    self.proposalCount += 1
    closes: uint256 = block.timestamp + votingSeconds
    late: uint256 = self.newest if self.newestSince == block.timestamp else 0
    self.proposals[self.proposalCount] = Proposal(
        to=to, amount=amount, began=block.timestamp, closes=closes, locked=self.lockedTotal - late, inFavour=0, against=0,
        isPaid=False
    )
    log Proposed(number=self.proposalCount, proposer=msg.sender, to=to, amount=amount, text=text)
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
def execute(number: uint256):
    """
    @notice For anybody, after the delay: pays what has passed. The receiver withdraws it.
    """
    proposal: Proposal = self.proposals[number]
    assert self._has_passed(proposal), "it has not passed"
    assert block.timestamp >= proposal.closes + delaySeconds, "the delay is not over"
    assert not proposal.isPaid, "paid already"
    assert proposal.amount <= self.treasury, "the treasury has less"
    self.proposals[number].isPaid = True
    self.treasury -= proposal.amount
    purse._credit(convert(b"grant", bytes32), self, proposal.to, COINS, proposal.amount)


@external
@view
def hasPassed(number: uint256) -> bool:
    return self._has_passed(self.proposals[number])


@internal
@view
def _has_passed(proposal: Proposal) -> bool:
    if proposal.began == 0 or block.timestamp < proposal.closes or proposal.inFavour <= proposal.against:
        return False
    return (proposal.inFavour + proposal.against) * 10_000 >= proposal.locked * quorumBp
