// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {IShardERC20} from "shardnet-kit/contracts/tokens/IShardERC20.sol";
import {Auction} from "../src/Auction.sol";
import {Gold} from "../src/Gold.sol";

contract AuctionTest is ShardTest {
    address constant SELLER = address(0x5E11);
    uint256 constant SUPPLY = 1_000_000 ether;
    IShardERC20 gold;
    Auction auction;

    function setUp() public {
        startShards(2);
        gold = IShardERC20(deployEverywhere(bytes.concat(type(Gold).creationCode, abi.encode(address(this)))));
        selectShard(1);
        auction = new Auction(gold, SELLER, 1 days);
        cheats.deal(address(this), 1 ether);
        selectShard(0);
    }

    function bid(uint256 amount) private returns (bytes32 id) {
        return gold.sendAndCall{value: 0.01 ether}(1, address(auction), amount, "", 150_000, 0, address(this));
    }

    function test_lowAndLateBidsComeBackAndTheSellerIsPaid() public {
        bid(200);
        bid(100);
        relay();
        cheats.warp(block.timestamp + 1 days);
        bid(300);
        relay();
        cheats.assertEq(gold.balanceOf(address(this)), SUPPLY - 200);
        selectShard(1);
        auction.paySeller();
        cheats.assertEq(gold.balanceOf(SELLER), 200);
    }

    function test_settleReturnsABidWhoseCallAndCallbackFailed() public {
        bytes32 id = bid(100);
        failMessage(MessageFailure.OutOfGas);
        failMessage(MessageFailure.Skip);
        cheats.assertEq(gold.balanceOf(address(this)), SUPPLY - 100);
        gold.settle(id);
        cheats.assertEq(gold.balanceOf(address(this)), SUPPLY);
    }

    function test_skippedRefundIsOwedAgain() public {
        bid(100);
        bid(200);
        relay();
        selectShard(1);
        auction.refund{value: 0.01 ether}(0, address(this));
        failMessage(MessageFailure.Skip);
        relay();
        cheats.assertEq(auction.owed(0, address(this)), 100);
    }

    function test_reclaimReturnsASkippedTransfer() public {
        gold.sendTo{value: 0.01 ether}(1, SELLER, 100);
        failMessage(MessageFailure.Skip);
        gold.reclaim{value: 0.01 ether}(1, address(this));
        relay();
        cheats.assertEq(gold.balanceOf(address(this)), SUPPLY);
    }
}
