// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {IShardERC20} from "shardnet-kit/contracts/tokens/IShardERC20.sol";
import {Pool} from "../src/Pool.sol";
import {TestToken} from "../src/TestToken.sol";

/// This contract trades from shard 0 with a pool on shard 1.
contract PoolTest is ShardTest {
    uint256 constant FEE = 0.01 ether;
    uint256 constant RESERVE = 1_000_000;
    address constant REFUND_TO = address(0xA11CE);
    TestToken usd;
    TestToken gold;
    Pool pool;

    function setUp() public {
        startShards(2);
        usd = TestToken(deployEverywhere(bytes.concat(type(TestToken).creationCode, abi.encode("USD"))));
        gold = TestToken(deployEverywhere(bytes.concat(type(TestToken).creationCode, abi.encode("GLD"))));
        selectShard(1);
        pool = new Pool(IShardERC20(address(usd)), IShardERC20(address(gold)));
        usd.mint(address(this), RESERVE);
        gold.mint(address(this), RESERVE);
        usd.approve(address(pool), RESERVE);
        gold.approve(address(pool), RESERVE);
        pool.add(RESERVE, RESERVE, 0);
        selectShard(0);
        usd.mint(address(this), 1000);
    }

    function swap(uint256 minimum) private {
        usd.sendAndCallWithCoins{value: 2 * FEE}(1, address(pool), 1000, FEE, abi.encode(minimum, REFUND_TO), 150_000, 0, REFUND_TO);
        relay();
    }

    function test_proceedsArriveAndThePoolKeepsNoCoins() public {
        swap(996);
        cheats.assertEq(gold.balanceOf(address(this)), 996);
        selectShard(1);
        cheats.assertEq(address(pool).balance, 0);
    }

    function test_failedSwapReturnsTheTokensAndTheCoins() public {
        swap(997);
        cheats.assertEq(usd.balanceOf(address(this)), 1000);
        cheats.assertTrue(REFUND_TO.balance > FEE);
    }
}
