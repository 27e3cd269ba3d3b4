# pragma version ==0.4.3
# pragma evm-version prague
"""
@title A yield farm: it emits a reward token to those who stake another token, such as a pool's shares.
@notice The owner pays for each emission in advance, and cannot change it once it runs. Every second's part goes to the stakers in
        proportion to their stakes, minus the protocol's share. If nobody is staking, it goes back to the owner.
@dev No amount is derived from the farm's balance. So both tokens may be the same, and a donation changes nobody's reward.
"""

import library_purse as purse

initializes: purse
exports: (purse.owed, purse.withdraw)

event Started:
    amount: uint256
    ends: uint256

struct Emission:
    amount: uint256
    # Unix times.
    begins: uint256
    ends: uint256
    # The part of `amount` that has been distributed or returned.
    released: uint256

struct Position:
    staked: uint256
    # The value of `rewardPerUnit` at the staker's last claim.
    rewardPerUnit: uint256
    # The fraction of a unit that the last claim could not pay, times SCALE.
    remainder: uint256

# SCALE exceeds any stake, so that small rewards do not round to zero. AMOUNT_MAX limits the sum of all stakes and the sum of all
# emissions, so no product overflows and `unstake` cannot be blocked.
SCALE: constant(uint256) = 2 ** 140
AMOUNT_MAX: constant(uint256) = 2 ** 112
FEE_BP_MAX: constant(uint256) = 5_000
SECONDS_MAX: constant(uint256) = 315_360_000

stakeToken: public(immutable(address))
rewardToken: public(immutable(address))
owner: public(immutable(address))
feeReceiver: public(immutable(address))
# The protocol's share of the distributed rewards, in basis points.
feeBp: public(immutable(uint256))

emission: public(Emission)
totalStaked: public(uint256)
# The sum of all emissions, and the part of it that has gone to stakers and the protocol.
totalFunded: public(uint256)
totalDistributed: public(uint256)
# The reward for one unit that has been staked since deployment, times SCALE.
rewardPerUnit: uint256
positions: HashMap[address, Position]


@deploy
def __init__(stake_token: address, reward_token: address, _owner: address, fee_receiver: address, fee_bp: uint256):
    assert _owner != empty(address) and fee_receiver != empty(address), "no owner or no fee receiver"
    purse._check_receiver(_owner)
    purse._check_receiver(fee_receiver)
    assert fee_bp <= FEE_BP_MAX, "the fee exceeds 50 %"
    stakeToken = stake_token
    rewardToken = reward_token
    owner = _owner
    feeReceiver = fee_receiver
    feeBp = fee_bp


@external
@payable
@nonreentrant
def start(amount: uint256, duration: uint256):
    """
    @notice Takes `amount` of the reward token from the owner, and emits it evenly over the next `duration` seconds.
    """
    assert msg.sender == owner, "only the owner can start an emission"
    assert block.timestamp >= self.emission.ends, "wait until the current emission ends"
    assert 0 < duration and duration <= SECONDS_MAX, "an emission lasts 1 second to ten years"
    assert 0 < amount and amount <= AMOUNT_MAX - self.totalFunded, "the amount is zero or too large"
    self._release()
    purse._take(rewardToken, amount)
    self.totalFunded += amount
    self.emission = Emission(amount=amount, begins=block.timestamp, ends=block.timestamp + duration, released=0)
    purse._note(convert(b"emission", bytes32), owner, self, rewardToken, amount)
    log Started(amount=amount, ends=block.timestamp + duration)


@external
@payable
@nonreentrant
def stake(amount: uint256):
    """
    @notice Adds to the caller's stake, which earns from now on.
    """
    assert 0 < amount and amount <= AMOUNT_MAX - self.totalStaked, "the amount is zero or too large"
    self._claim(msg.sender)
    purse._take(stakeToken, amount)
    self.positions[msg.sender].staked += amount
    self.totalStaked += amount
    purse._note(convert(b"stake", bytes32), msg.sender, self, stakeToken, amount)


@external
@nonreentrant
def unstake(amount: uint256, to: address):
    """
    @notice Sends some or all of the caller's stake to `to`. It only credits the reward, so a failing reward token cannot block it.
    """
    assert 0 < amount and amount <= self.positions[msg.sender].staked, "the amount is zero or exceeds the stake"
    self._claim(msg.sender)
    self.positions[msg.sender].staked -= amount
    self.totalStaked -= amount
    purse._note(convert(b"stake", bytes32), self, to, stakeToken, amount)
    purse._give(stakeToken, to, amount)


@external
@nonreentrant
def claim(staker: address) -> uint256:
    """
    @notice Credits a staker's reward, the protocol's share and the owner's refund, for them to withdraw. Anybody can call it.
    @return The staker's reward since its last claim.
    """
    return self._claim(staker)


@external
@view
def staked(staker: address) -> uint256:
    return self.positions[staker].staked


@external
@view
def claimable(staker: address) -> uint256:
    """
    @notice Returns the reward that `claim` would credit to the staker now.
    """
    if self.totalStaked == 0:
        return 0
    return self._scaled_reward(staker, self._next_reward_per_unit(self._due())) // SCALE


@internal
def _claim(staker: address) -> uint256:
    self._release()
    scaled: uint256 = self._scaled_reward(staker, self.rewardPerUnit)
    self.positions[staker].rewardPerUnit = self.rewardPerUnit
    self.positions[staker].remainder = scaled % SCALE
    self._pay(convert(b"farm reward", bytes32), staker, scaled // SCALE)
    return scaled // SCALE


@internal
def _release():
    """
    Distributes the emission since the last call. It must run before any stake changes.
    """
    due: uint256 = self._due()
    if due == 0:
        return
    self.emission.released += due
    if self.totalStaked == 0:
        purse._return(convert(b"emission", bytes32), owner, rewardToken, due)
        return
    self._pay(convert(b"farm fee", bytes32), feeReceiver, self._fee(due))
    self.rewardPerUnit = self._next_reward_per_unit(due)
    self.totalDistributed += due


@internal
def _pay(stream: bytes32, payee: address, amount: uint256):
    # An emission is the owner's deposit until somebody earns it, so the events show the owner as the payer.
    purse._note(stream, self, owner, rewardToken, amount)
    purse._credit(stream, owner, payee, rewardToken, amount)


@internal
@view
def _due() -> uint256:
    """
    Returns the amount that has been emitted but not released. Like `_fee`, it rounds a running total, so frequent calls lose nothing.
    """
    emission: Emission = self.emission
    if block.timestamp >= emission.ends:
        return emission.amount - emission.released
    return emission.amount * (block.timestamp - emission.begins) // (emission.ends - emission.begins) - emission.released


@internal
@view
def _fee(due: uint256) -> uint256:
    return (self.totalDistributed + due) * feeBp // 10_000 - self.totalDistributed * feeBp // 10_000


@internal
@view
def _next_reward_per_unit(due: uint256) -> uint256:
    return self.rewardPerUnit + (due - self._fee(due)) * SCALE // self.totalStaked


@internal
@view
def _scaled_reward(staker: address, reward_per_unit: uint256) -> uint256:
    position: Position = self.positions[staker]
    return position.staked * (reward_per_unit - position.rewardPerUnit) + position.remainder
