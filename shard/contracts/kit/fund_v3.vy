# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Collects pledges for one project, and pays them out in milestones that the backers approve.
@notice A review period follows the deadline. During it, nobody can pledge or approve, and every backer can leave with its whole pledge.
        So backers see all votes before they are bound by them. If the goal is missed, or a milestone is not approved in time, each backer
        gets its share of the remaining funds back. Nobody can block that.
@dev A majority is always measured against the pledges at the deadline. Otherwise, a backer who left in the last second of the review
     could turn a late pledge into a majority over those who stayed.
"""

import purse_v2 as purse

initializes: purse
exports: (purse.owed, purse.withdraw)

event Approved:
    milestone: indexed(uint256)
    backer: indexed(address)
    pledge: uint256

# The results of `state`.
PLEDGING: constant(uint256) = 0
VOTING: constant(uint256) = 1
FAILED: constant(uint256) = 2
DONE: constant(uint256) = 3
IN_REVIEW: constant(uint256) = 4

MILESTONES_MAX: constant(uint256) = 16
SECONDS_MAX: constant(uint256) = 315_360_000
# No product of two pledges overflows.
PLEDGES_MAX: constant(uint256) = 2 ** 112

creator: public(immutable(address))
# The zero address means coins.
money: public(immutable(address))
goal: public(immutable(uint256))
# The Unix time at which pledging ends and the review begins.
deadline: public(immutable(uint256))
# The Unix time at which the review ends and the vote on the first milestone begins.
reviewEnd: public(immutable(uint256))
# The time that the backers have to approve each milestone.
patienceSeconds: public(immutable(uint256))

# Each milestone's weight in the payout.
parts: public(DynArray[uint256, MILESTONES_MAX])
partsLeft: uint256
# The next milestone to approve, and the time at which the previous one was approved.
milestone: public(uint256)
since: public(uint256)
approvals: public(HashMap[uint256, uint256])
hasApproved: public(HashMap[uint256, HashMap[address, bool]])

pledges: public(HashMap[address, uint256])
# The sum of all pledges. It does not change after the deadline.
pledgesTotal: public(uint256)
# The sum of the pledges whose backers have neither left nor been refunded.
backing: public(uint256)
# The funds that have been neither paid nor refunded.
left: public(uint256)


@deploy
def __init__(
    _creator: address, _money: address, _goal: uint256, open_seconds: uint256, patience_seconds: uint256,
    _parts: DynArray[uint256, MILESTONES_MAX], review_seconds: uint256
):
    """
    @param review_seconds The time after the deadline in which backers can still leave.
    """
    assert _creator != empty(address), "no creator"
    assert 0 < _goal and _goal <= PLEDGES_MAX, "a goal of 1 to 2**112"
    assert open_seconds <= SECONDS_MAX and patience_seconds <= SECONDS_MAX, "ten years at most"
    assert 0 < review_seconds and review_seconds <= SECONDS_MAX, "a review of 1 second to ten years"
    assert len(_parts) > 0, "no milestones"
    for part: uint256 in _parts:
        assert 0 < part and part < 2 ** 64, "a part is 1 or more"
        self.partsLeft += part
    self.parts = _parts
    creator = _creator
    money = _money
    goal = _goal
    deadline = block.timestamp + open_seconds
    reviewEnd = deadline + review_seconds
    patienceSeconds = patience_seconds


@external
@payable
@nonreentrant
def pledge(amount: uint256):
    """
    @notice Backs the project. Attach the amount in coins, or approve it in the token.
    """
    assert block.timestamp < deadline, "no more pledges are taken"
    purse._take(money, amount)
    self.pledges[msg.sender] += amount
    self.pledgesTotal += amount
    self.left += amount
    self.backing += amount
    assert self.pledgesTotal <= PLEDGES_MAX, "more than the fund can count"
    purse._note(convert(b"pledge", bytes32), msg.sender, self, money, amount)


@external
def leave() -> uint256:
    """
    @notice Cancels the caller's pledge, at any time before the review ends. Returns the amount, which the caller can then withdraw.
    """
    assert block.timestamp < reviewEnd, "the review is over"
    amount: uint256 = self._refund(msg.sender)
    if block.timestamp < deadline:
        self.pledgesTotal -= amount
    return amount


@external
def approve(current: uint256):
    """
    @notice Approves the current milestone, counted from 0, with the caller's pledge. Once more than half of `pledgesTotal` has approved,
            the creator can withdraw the milestone's part.
    """
    assert self._state() == VOTING, "there is nothing to approve"
    assert current == self.milestone, "another milestone is due"
    amount: uint256 = self.pledges[msg.sender]
    assert amount > 0, "no pledge"
    assert not self.hasApproved[current][msg.sender], "approved already"
    self.hasApproved[current][msg.sender] = True
    self.approvals[current] += amount
    log Approved(milestone=current, backer=msg.sender, pledge=amount)
    if self.approvals[current] * 2 > self.pledgesTotal:
        payment: uint256 = self.left * self.parts[current] // self.partsLeft
        self.partsLeft -= self.parts[current]
        self.left -= payment
        self.milestone = current + 1
        self.since = block.timestamp
        purse._credit(convert(b"milestone", bytes32), self, creator, money, payment)


@external
def refund(backer: address) -> uint256:
    """
    @notice Credits a backer its share of the remaining funds, and returns the amount. Anybody can call this once the project has failed.
    """
    assert self._state() == FAILED, "the project has not failed"
    return self._refund(backer)


@external
@view
def state() -> uint256:
    """
    @notice Returns 0 until the deadline, 4 during the review, 1 while milestones await approval, 2 after a failure, and 3 when all is paid.
    """
    return self._state()


@internal
def _refund(backer: address) -> uint256:
    amount: uint256 = self.pledges[backer]
    assert amount > 0, "no pledge"
    part: uint256 = self.left * amount // self.backing
    self.pledges[backer] = 0
    self.backing -= amount
    self.left -= part
    purse._return(convert(b"refund", bytes32), backer, money, part)
    return part


@internal
@view
def _state() -> uint256:
    if self.milestone == len(self.parts):
        return DONE
    if block.timestamp < deadline:
        return PLEDGING
    # If half of the pledges have left, no milestone can get a majority.
    if self.backing < goal or self.backing * 2 <= self.pledgesTotal:
        return FAILED
    if block.timestamp < reviewEnd:
        return IN_REVIEW
    return VOTING if block.timestamp <= max(reviewEnd, self.since) + patienceSeconds else FAILED
