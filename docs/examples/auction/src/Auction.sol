// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {IShardERC20} from "shardnet-kit/contracts/tokens/IShardERC20.sol";
import {ShardERC20App} from "shardnet-kit/contracts/tokens/ShardERC20App.sol";

/// An auction for bidders on other shards. A bid is a `sendAndCall` of the token.
contract Auction is ShardERC20App {
    struct Bidder { uint32 shard; address account; }

    IShardERC20 public immutable token;
    address public immutable seller;
    uint256 public immutable endsAt;
    Bidder public leader;
    uint256 public price;
    bool public isPaid;
    mapping(uint32 shard => mapping(address account => uint256)) public owed;
    mapping(bytes32 id => Bidder) private refunds;

    constructor(IShardERC20 token_, address seller_, uint256 duration) {
        token = token_;
        seller = seller_;
        endsAt = block.timestamp + duration;
    }

    function trustsToken(address caller) internal view override returns (bool) {
        return caller == address(token);
    }

    /// Take a bid. If this reverts, the bidder gets the tokens back.
    function onTokens(uint32 shard, address sender, uint256 amount, bytes calldata) internal override {
        require(block.timestamp < endsAt, "the auction has ended");
        require(amount > price, "the bid is too low");
        owed[leader.shard][leader.account] += price;
        leader = Bidder(shard, sender);
        price = amount;
    }

    /// Send an outbid bidder's tokens home. The caller pays the fee.
    function refund(uint32 shard, address account) external payable {
        uint256 amount = owed[shard][account];
        owed[shard][account] = 0;
        bytes32 id = token.sendWithNotice{value: msg.value}(shard, account, amount, 60_000, refundAddress());
        refunds[id] = Bidder(shard, account);
    }

    /// Owe a refund again if it has not arrived.
    function onSettled(bytes32 id, bool arrived, uint256 amount, bytes calldata) internal override {
        if (!arrived) owed[refunds[id].shard][refunds[id].account] += amount;
        delete refunds[id];
    }

    function paySeller() external {
        require(block.timestamp >= endsAt && !isPaid, "nothing to pay");
        isPaid = true;
        require(token.transfer(seller, price));
    }
}
