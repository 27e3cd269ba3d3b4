// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {IShardNft} from "shardnet-kit/contracts/IShardNft.sol";
import {IShardToken} from "shardnet-kit/contracts/IShardToken.sol";
import {Delivery, ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {Payer} from "../src/Payer.sol";

contract TokensTest is ShardTest {
    address constant BOB = address(0xb0b);
    Payer payer;

    function setUp() external {
        startShards(3);
        payer = Payer(deployEverywhere(type(Payer).creationCode));
    }

    function test_aContractSendsTheToken() external {
        IShardToken token = deployToken("Gold", "GLD", 1000, address(payer));
        payer.pay{value: 1 ether}(token, 1, BOB, 300);
        require(address(payer).balance > 0.99 ether && address(token).balance == 0, "the excess did not return");
        Delivery[] memory deliveries = relay();
        require(deliveries.length == 2 && deliveries[0].success && deliveries[1].success, "a delivery failed");
        require(token.balanceOf(address(payer)) == 700, "wrong balance on shard 0");
        selectShard(1);
        require(token.balanceOf(BOB) == 300 && token.totalSupply() == 300, "wrong balance on shard 1");
    }

    /// forge-std's `deal` sets the balance alone, or with `adjust` the supply too.
    function test_dealtTokensCrossOrTheErrorNamesTheSupply() external {
        IShardToken token = deployToken("Gold", "GLD", 1, BOB); // less than is dealt
        selectShard(1);
        cheats.record();
        token.balanceOf(address(this));
        (bytes32[] memory reads,) = cheats.accesses(address(token));
        cheats.store(address(token), reads[0], bytes32(uint256(5)));
        try token.sendTo{value: 1 ether}(2, BOB, 5) {
            revert("sent more than the supply");
        } catch Error(string memory reason) {
            require(bytes32(bytes(reason)) == "the amount exceeds the token's s", reason);
        }
        cheats.store(address(token), bytes32(uint256(3)), bytes32(uint256(5)));
        token.sendTo{value: 1 ether}(2, BOB, 5);
        relay();
        selectShard(2);
        require(token.balanceOf(BOB) == 5, "the dealt tokens did not arrive");
    }

    receive() external payable {}

    function test_aContractSendsAnNftFromTheSelectedShard() external {
        selectShard(2);
        IShardNft nft = deployNft("Stones", "STN", address(this));
        uint256 stone = nft.mint(address(payer), "ipfs://stone");
        payer.give{value: 1 ether}(nft, 0, BOB, stone);
        relay();
        selectShard(0);
        require(nft.ownerOf(stone) == BOB && nft.homeShard() == 2, "the NFT did not arrive");
    }
}
