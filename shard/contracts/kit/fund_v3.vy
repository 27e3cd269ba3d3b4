# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Collects pledges for one project, and pays them out in milestones that the backers approve.
@notice An approval releases only the approver's own share of a milestone, and only once a majority has approved that milestone. So no
        majority can spend another backer's pledge. Whatever a backer has not released is refunded at the end, and nobody can block that.
        A review period follows the deadline. During it, nobody can pledge or approve, and every backer can leave with its whole pledge.
@dev A majority is always measured against the pledges at the deadline, so that a backer who leaves gives nobody more weight.
"""

import library_purse as purse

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
# The sum of the weights before each milestone, followed by the sum of all.
partsBefore: DynArray[uint256, MILESTONES_MAX + 1]
# The first milestone without a majority, and the time at which the previous one got its majority.
milestone: public(uint256)
since: public(uint256)
approvals: public(HashMap[uint256, uint256])
hasApproved: public(HashMap[uint256, HashMap[address, bool]])
# The approvers' shares of the current milestone, which its majority will release.
pending: uint256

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
    purse._check_receiver(_creator)
    assert 0 < _goal and _goal <= PLEDGES_MAX, "a goal of 1 to 2**112"
    assert open_seconds <= SECONDS_MAX and patience_seconds <= SECONDS_MAX, "ten years at most"
    assert 0 < review_seconds and review_seconds <= SECONDS_MAX, "a review of 1 second to ten years"
    assert len(_parts) > 0, "no milestones"
    total: uint256 = 0
    self.partsBefore.append(total)
    for part: uint256 in _parts:
        assert 0 < part and part < 2 ** 64, "a part is 1 or more"
        total += part
        self.partsBefore.append(total)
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
    @notice Approves a milestone, counted from 0. Once more than half of `pledgesTotal` has approved it, the creator can withdraw the
            approvers' shares of it. A backer can also approve a milestone that already has its majority.
    """
    assert self._state() in [VOTING, DONE], "there is nothing to approve"
    assert current <= self.milestone and current < len(self.parts), "another milestone is due"
    amount: uint256 = self.pledges[msg.sender]
    assert amount > 0, "no pledge"
    assert not self.hasApproved[current][msg.sender], "approved already"
    self.hasApproved[current][msg.sender] = True
    self.approvals[current] += amount
    log Approved(milestone=current, backer=msg.sender, pledge=amount)
    if current < self.milestone:
        self._release(self._share(amount, current))
        return
    self.pending += self._share(amount, current)
    if self.approvals[current] * 2 > self.pledgesTotal:
        self._release(self.pending)
        self.pending = 0
        self.milestone = current + 1
        self.since = block.timestamp


@external
def refund(backer: address) -> uint256:
    """
    @notice Credits a backer the part of its pledge that it has not released, and returns the amount. Anybody can call this once the
            project has failed. After the last milestone, others must first give the backer `patienceSeconds` to approve.
    """
    state: uint256 = self._state()
    assert state in [FAILED, DONE], "the project has not failed"
    if state == DONE and msg.sender != backer:
        assert block.timestamp > self.since + patienceSeconds, "the backer can still approve"
    return self._refund(backer)


@external
@view
def state() -> uint256:
    """
    @notice Returns 0 until the deadline, 4 during the review, 1 while milestones await approval, 2 after a failure, and 3 after the last.
    """
    return self._state()


@internal
def _refund(backer: address) -> uint256:
    amount: uint256 = self.pledges[backer]
    assert amount > 0, "no pledge"
    part: uint256 = amount
    for passed: uint256 in range(self.milestone, bound=MILESTONES_MAX):
        if self.hasApproved[passed][backer]:
            part -= self._share(amount, passed)
    assert part > 0, "the whole pledge was released"
    self.pledges[backer] = 0
    self.backing -= amount
    self.left -= part
    purse._return(convert(b"refund", bytes32), backer, money, part)
    return part


@internal
def _release(amount: uint256):
    self.left -= amount
    purse._credit(convert(b"milestone", bytes32), self, creator, money, amount)


@internal
@view
def _share(pledge: uint256, number: uint256) -> uint256:
    """
    Returns a pledge's share of a milestone. It rounds running totals, so the shares of all milestones add up to the pledge.
    """
    total: uint256 = self.partsBefore[len(self.parts)]
    return pledge * self.partsBefore[number + 1] // total - pledge * self.partsBefore[number] // total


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
