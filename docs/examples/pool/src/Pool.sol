// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {Math} from "@openzeppelin/contracts/utils/math/Math.sol";
import {IShardERC20} from "shardnet-kit/contracts/tokens/IShardERC20.sol";
import {ShardERC20App} from "shardnet-kit/contracts/tokens/ShardERC20App.sol";

/// A constant-product pool of two cross-shard tokens. It lives on one shard, and trades with users on all shards.
/// Both tokens must transfer exact amounts, and must not call their holders in a transfer.
contract Pool is ShardERC20App {
    struct Trader { uint32 shard; address account; }

    /// The part of each trade that stays in the pool, in basis points.
    uint256 constant LIQUIDITY_BP = 30;
    /// Shares that nobody owns, so that nobody can make a single share worth a fortune.
    uint256 constant LOCKED_SHARES = 1_000;
    uint64 public constant NOTICE_GAS = 60_000;

    IShardERC20 public immutable money;
    IShardERC20 public immutable token;
    /// The pool's balances also include what it owes, so prices come from these reserves.
    mapping(IShardERC20 asset => uint256) public reserves;
    uint256 public totalShares;
    mapping(address provider => uint256) public shares;
    /// Payouts that did not arrive, and that `retry` sends again.
    mapping(IShardERC20 asset => mapping(uint32 shard => mapping(address account => uint256))) public owed;
    mapping(bytes32 id => Trader) private payouts;

    constructor(IShardERC20 money_, IShardERC20 token_) {
        require(address(money_) != address(token_), "the two assets must differ");
        money = money_;
        token = token_;
    }

    /// Deposit up to these amounts, in the ratio of the reserves, and return the new shares.
    function add(uint256 amount, uint256 tokens, uint256 sharesMin) external returns (uint256 made) {
        if (totalShares == 0) {
            made = Math.saturatingSub(Math.sqrt(amount * tokens), LOCKED_SHARES);
            totalShares = LOCKED_SHARES;
        } else {
            made = Math.min(amount * totalShares / reserves[money], tokens * totalShares / reserves[token]);
            amount = Math.ceilDiv(made * reserves[money], totalShares);
            tokens = Math.ceilDiv(made * reserves[token], totalShares);
        }
        require(made > 0 && made >= sharesMin, "too few shares");
        totalShares += made;
        shares[msg.sender] += made;
        reserves[money] += amount;
        reserves[token] += tokens;
        require(money.transferFrom(msg.sender, address(this), amount));
        require(token.transferFrom(msg.sender, address(this), tokens));
    }

    /// Redeem shares for their part of the reserves.
    function remove(uint256 redeemed, uint256 moneyMin, uint256 tokensMin) external {
        require(redeemed <= shares[msg.sender], "too few shares");
        uint256 amount = reserves[money] * redeemed / totalShares;
        uint256 tokens = reserves[token] * redeemed / totalShares;
        require(amount >= moneyMin && tokens >= tokensMin, "less than asked for");
        totalShares -= redeemed;
        shares[msg.sender] -= redeemed;
        reserves[money] -= amount;
        reserves[token] -= tokens;
        require(money.transfer(msg.sender, amount));
        require(token.transfer(msg.sender, tokens));
    }

    /// Swap for a user on this shard, who has approved `amount` of `sold`.
    function swap(IShardERC20 sold, uint256 amount, uint256 minimum) external {
        require(trustsToken(address(sold)), "not an asset of this pool");
        (IShardERC20 bought, uint256 proceeds) = trade(sold, amount, minimum);
        require(sold.transferFrom(msg.sender, address(this), amount));
        require(bought.transfer(msg.sender, proceeds));
    }

    /// Swap for a user on another shard. If this reverts, the user gets the tokens and the coins back.
    function onTokensAndCoins(uint32 shard, address sender, uint256 amount, uint256 coins, bytes calldata data) internal override {
        (uint256 minimum, address refundTo) = abi.decode(data, (uint256, address));
        (IShardERC20 bought, uint256 proceeds) = trade(IShardERC20(msg.sender), amount, minimum);
        payOut(bought, Trader(shard, sender), proceeds, coins, refundTo);
    }

    /// Send tokens to a trader. `fee` is always coins that a user has provided.
    function payOut(IShardERC20 asset, Trader memory to, uint256 amount, uint256 fee, address refundTo) private {
        bytes32 id = asset.sendWithNotice{value: fee}(to.shard, to.account, amount, NOTICE_GAS, refundTo);
        payouts[id] = to;
    }

    /// Record a debt if a payout has not arrived.
    function onSettled(bytes32 id, bool arrived, uint256 amount, bytes calldata) internal override {
        if (!arrived) owed[IShardERC20(msg.sender)][payouts[id].shard][payouts[id].account] += amount;
        delete payouts[id];
    }

    /// Send a failed payout again. Anybody can call this, and the caller pays the fee.
    function retry(IShardERC20 asset, uint32 shard, address account) external payable {
        uint256 amount = owed[asset][shard][account];
        require(amount > 0, "nothing is owed");
        owed[asset][shard][account] = 0;
        payOut(asset, Trader(shard, account), amount, msg.value, refundAddress());
    }

    function trustsToken(address caller) internal view override returns (bool) {
        return caller == address(money) || caller == address(token);
    }

    /// Update the reserves for a sale of `amount`, and return what the seller gets.
    function trade(IShardERC20 sold, uint256 amount, uint256 minimum) private returns (IShardERC20 bought, uint256 proceeds) {
        require(totalShares > 0, "the pool is empty");
        bought = address(sold) == address(money) ? token : money;
        uint256 net = amount * (10_000 - LIQUIDITY_BP) / 10_000;
        proceeds = reserves[bought] * net / (reserves[sold] + net);
        require(proceeds > 0 && proceeds >= minimum, "less than asked for");
        reserves[sold] += amount;
        reserves[bought] -= proceeds;
    }
}
