# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Collects pledges for one project, and pays them out in milestones that the backers approve.
@notice If the goal is missed, or a milestone is not approved in time, each backer withdraws its part of what is left. Nobody can block that.
"""

import purse_v2 as purse

initializes: purse
exports: (purse.owed, purse.withdraw)

event Approved:
    milestone: indexed(uint256)
    backer: indexed(address)
    pledge: uint256

MILESTONES_MAX: constant(uint256) = 16
SECONDS_MAX: constant(uint256) = 315_360_000
# No product of two pledges overflows.
PLEDGES_MAX: constant(uint256) = 2 ** 112

creator: public(immutable(address))
# The zero address means coins.
money: public(immutable(address))
goal: public(immutable(uint256))
# Seconds since 1970 until which pledges are taken.
deadline: public(immutable(uint256))
# That a milestone may take until more than half of the pledges approve it.
patienceSeconds: public(immutable(uint256))

# Parts of the pledges, by milestone.
parts: public(DynArray[uint256, MILESTONES_MAX])
partsLeft: uint256
# The next one to be approved, and since when it is waited for.
milestone: public(uint256)
since: public(uint256)
approvals: public(HashMap[uint256, uint256])
hasApproved: public(HashMap[uint256, HashMap[address, bool]])

pledges: public(HashMap[address, uint256])
pledgesTotal: public(uint256)
# What is neither paid nor refunded, and the pledges that it belongs to.
left: public(uint256)
refundable: uint256


@deploy
def __init__(
    _creator: address, _money: address, _goal: uint256, open_seconds: uint256, patience_seconds: uint256,
    _parts: DynArray[uint256, MILESTONES_MAX]
):
    assert _creator != empty(address), "no creator"
    assert 0 < _goal and _goal <= PLEDGES_MAX, "a goal of 1 to 2**112"
    assert open_seconds <= SECONDS_MAX and patience_seconds <= SECONDS_MAX, "ten years at most"
    assert len(_parts) > 0, "no milestones"
    for part: uint256 in _parts:
        assert 0 < part and part < 2 ** 64, "a part is 1 or more"
        self.partsLeft += part
    self.parts = _parts
    creator = _creator
    money = _money
    goal = _goal
    deadline = block.timestamp + open_seconds
    patienceSeconds = patience_seconds


@external
@payable
@nonreentrant
def pledge(amount: uint256):
    assert block.timestamp < deadline, "no more pledges are taken"
    purse._take(money, amount)
    self.pledges[msg.sender] += amount
    self.pledgesTotal += amount
    self.left += amount
    self.refundable += amount
    assert self.pledgesTotal <= PLEDGES_MAX, "more than the fund can count"
    purse._note(convert(b"pledge", bytes32), msg.sender, self, money, amount)


@external
def approve(current: uint256):
    """
    @notice Approves the milestone that is due, counted from 0, with the caller's pledge. When more than half of all pledges do, the creator is paid its part.
    """
    assert self._state() == 1, "there is nothing to approve"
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
    @notice For anybody, when the project has failed: what is left of a backer's pledge is its own again, and it can withdraw it.
    """
    assert self._state() == 2, "the project has not failed"
    amount: uint256 = self.pledges[backer]
    assert amount > 0, "no pledge"
    part: uint256 = self.left * amount // self.refundable
    self.pledges[backer] = 0
    self.refundable -= amount
    self.left -= part
    purse._return(convert(b"refund", bytes32), backer, money, part)
    return part


@external
@view
def state() -> uint256:
    """
    @notice 0: pledges are taken, 1: milestones are waited for, 2: failed, 3: done.
    """
    return self._state()


@internal
@view
def _state() -> uint256:
    if self.milestone == len(self.parts):
        return 3
    if block.timestamp < deadline:
        return 0
    if self.pledgesTotal < goal:
        return 2
    return 1 if block.timestamp <= max(deadline, self.since) + patienceSeconds else 2
