// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {Lender} from "../src/Lender.sol";
import {Vault} from "../src/Vault.sol";

contract LendingTest is ShardTest {
    uint256 constant FEE = 0.01 ether;
    address constant ALICE = address(0xA11CE);
    Lender lender;
    Vault vault;

    function setUp() public {
        startShards(2);
        selectShard(1);
        vault = new Vault{salt: 0}(address(this));
        selectShard(0);
        lender = new Lender{salt: 0, value: 100 ether}(address(this), address(vault));
        cheats.deal(ALICE, 1 ether);
        selectShard(1);
        vault.setLender(address(lender));
        cheats.deal(ALICE, 10 ether);
    }

    function test_lendsAgainstCollateral() public {
        cheats.startPrank(ALICE, ALICE);
        vault.deposit{value: 10 ether}();
        selectShard(0);
        lender.borrow{value: FEE}(5 ether);
        cheats.assertTrue(relay(1)[0].success); // The vault has answered, but its result is still in flight.
        cheats.assertEq(lender.debt(ALICE), 0);
        relay();
        cheats.assertEq(lender.debt(ALICE), 5 ether);
        selectShard(1);
        cheats.assertEq(vault.locked(ALICE), 10 ether);
    }
}
