// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ShardApp} from "shardnet-kit/contracts/ShardApp.sol";
import {Delivery, ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {Lender} from "../src/Lender.sol";
import {Vault} from "../src/Vault.sol";

/// Checks that the mended lender pays only against locked collateral, and that no failure leaves collateral locked for good.
contract FailuresTest is ShardTest {
    uint256 constant FEE = 0.01 ether;
    address constant ALICE = address(0xA11CE);
    Lender lender;
    Vault vault;

    function setUp() public {
        startShards(2);
        selectShard(1);
        vault = new Vault{salt: 0}(ALICE);
        selectShard(0);
        lender = new Lender{salt: 0, value: 100 ether}(ALICE, address(vault));
        cheats.deal(ALICE, 1 ether);
        selectShard(1);
        cheats.deal(ALICE, 10 ether);
        cheats.startPrank(ALICE, ALICE);
        vault.setLender(address(lender));
        vault.deposit{value: 10 ether}();
        selectShard(0);
    }

    function assertLoan(uint256 debt, uint256 locked) private {
        selectShard(1);
        cheats.assertEq(vault.locked(ALICE), locked);
        cheats.assertEq(vault.free(ALICE), 10 ether - locked);
        selectShard(0);
        cheats.assertEq(lender.debt(ALICE), debt);
    }

    function test_repaymentUnlocksTheCollateral() public {
        lender.borrow{value: FEE}(5 ether);
        relay();
        cheats.expectRevert(bytes("attach the debt and a fee"));
        lender.repay{value: 4 ether}();
        lender.repay{value: 5 ether + FEE}();
        relay();
        assertLoan(0, 0);
        cheats.assertEq(address(lender).balance, 100 ether);
    }

    function test_collateralCoversOnlyOneOfTwoRequests() public {
        lender.borrow{value: FEE}(5 ether);
        lender.borrow{value: FEE}(4 ether);
        relay();
        assertLoan(5 ether, 10 ether);
    }

    function test_repaymentCancelsOnlyEarlierRequests() public {
        lender.borrow{value: FEE}(5 ether);
        lender.repay{value: FEE}();
        lender.borrow{value: FEE}(1 ether);
        relay();
        assertLoan(1 ether, 2 ether);
    }

    function test_repaymentUnlocksAfterAFailedCallback() public {
        lender.collect(100 ether);
        lender.borrow{value: FEE}(5 ether);
        cheats.assertFalse(relay()[1].success);
        assertLoan(0, 10 ether);
        lender.repay{value: FEE}();
        relay();
        assertLoan(0, 0);
    }

    function test_vaultWithoutCodeCoversNoLoan() public {
        cheats.deal(ALICE, 10 ether);
        lender = new Lender{value: 5 ether}(ALICE, address(0xBAD));
        lender.borrow{value: FEE}(5 ether);
        cheats.assertTrue(relay()[0].success);
        assertLoan(0, 0);
    }

    function test_vaultRejectsAnotherLender() public {
        Lender other = new Lender(ALICE, address(vault));
        other.borrow{value: FEE}(1 ether);
        other.repay{value: FEE}();
        Delivery[] memory deliveries = relay(2);
        bytes memory rejection = abi.encodeWithSelector(ShardApp.NotTrusted.selector, 0, other);
        cheats.assertEq(deliveries[0].output, rejection);
        cheats.assertEq(deliveries[1].output, rejection);
    }

    function test_vaultRejectsLocalCallersAndASecondLender() public {
        selectShard(1);
        cheats.expectRevert(abi.encodeWithSelector(ShardApp.NotRemoteCall.selector, ALICE));
        vault.unlock(ALICE);
        cheats.expectRevert(bytes("only the owner, and only once"));
        vault.setLender(ALICE);
    }

    function test_contractsCannotBorrowAndStrangersCannotCollect() public {
        cheats.stopPrank();
        cheats.expectRevert(bytes("contracts cannot borrow"));
        lender.borrow{value: FEE}(1 ether);
        cheats.expectRevert(bytes("only the owner"));
        lender.collect(1);
    }
}
