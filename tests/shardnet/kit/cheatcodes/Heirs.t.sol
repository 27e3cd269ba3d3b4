// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {Box, calls} from "./Support.sol";

address constant ALICE = address(0xa11ce);

/// Inherits from `ShardTest` but never uses the relay.
contract Heir is ShardTest {
    event Bumped(uint256 count);

    uint256 public count;

    function price() external pure returns (uint256) { return 7; }
    function bump() external payable returns (uint256) { emit Bumped(++count); return count; }
    function caller() external view returns (address) { return msg.sender; }
    function refuse() external pure { revert("refused"); }
    function touchAs(address sender, Box box) external { cheats.prank(sender); box.touch(); }
    function expectRefusal(Box box) external { cheats.expectRevert(bytes("refused")); box.refuse(); }
    function wait(uint256 time) external { cheats.warp(block.timestamp + time); }
}

contract Courier is ShardTest {
    function deliver() external { relay(); }
}

contract CallsOfHeirs is ShardTest {
    event Bumped(uint256 count);

    bytes constant BUMP = abi.encodeWithSignature("bump()");
    Heir heir;
    Box box;

    function setUp() external {
        startShards(2);
        heir = new Heir();
        box = new Box();
    }

    function test_pranks() external {
        cheats.prank(ALICE);
        cheats.assertEq(heir.caller(), ALICE);
        cheats.prank(ALICE, ALICE);
        cheats.assertEq(heir.caller(), ALICE);
        heir.touchAs(ALICE, box);
        cheats.assertEq(box.last(), ALICE);
    }

    function test_expectedRevertsAndEvents() external {
        cheats.expectRevert(bytes("refused"));
        heir.refuse();
        heir.expectRefusal(box);
        cheats.expectEmit();
        emit Bumped(1);
        heir.bump();
    }

    function test_warp() external {
        uint256 start = cheats.getBlockTimestamp();
        heir.wait(5);
        cheats.assertEq(cheats.getBlockTimestamp(), start + 5);
    }

    function test_clearedMocks() external {
        calls.clearMockedCalls();
        heir.bump();
        selectShard(1);
        new Box();
        selectShard(0);
        cheats.assertEq(heir.count(), 1);
    }

    function test_notIsolated_expectCall() external {
        calls.expectCall(address(heir), BUMP, 1);
        heir.bump();
    }

    function test_notIsolated_mockCall() external {
        calls.mockCall(address(heir), BUMP, abi.encode(9));
        cheats.assertEq(heir.bump(), 9);
        calls.mockCallRevert(address(heir), BUMP, "mocked");
        cheats.expectRevert(bytes("mocked"));
        heir.bump();
    }

    function test_relay() external { new Courier().deliver(); }

    function test_etchedHelper() external {
        cheats.etch(ALICE, address(new Courier()).code);
        Courier(ALICE).deliver();
    }
}

contract PlacesOfHeirs is ShardTest {
    function setUp() external { startShards(3); }

    function test_newSkipsTheAddressesOfHeirs() external {
        Heir first = new Heir();
        Heir second = new Heir();
        selectShard(1);
        new Box().touch();
        selectShard(0);
        cheats.assertEq(first.price() + second.price(), 14);
    }

    function test_anHeirHasOneStateOnAllShards() external {
        Heir heir = Heir(deployEverywhere(type(Heir).creationCode));
        heir.bump();
        selectShard(1);
        cheats.assertEq(heir.count(), 1);
    }

    function test_newOfAPrankedCreatorSkipsThemToo() external {
        cheats.startPrank(ALICE);
        new Heir();
        selectShard(1);
        new Box().touch();
    }

    function test_newStillGivesOneAddressOnEachShard() external {
        Box box = new Box();
        new Heir();
        selectShard(1);
        cheats.assertEq(address(new Box()), address(box));
    }

    function test_eachShardCreatesItsOwnHeir() external {
        Heir first = new Heir();
        first.bump();
        selectShard(1);
        cheats.assertEq(new Heir().count(), 0);
        selectShard(0);
        cheats.assertEq(first.count(), 1);
    }

    function test_anHeirLeavesTheContractOfAnotherShardAlone() external {
        selectShard(1);
        Box box = new Box();
        box.touch();
        selectShard(0);
        Heir heir = new Heir();
        heir.bump();
        selectShard(1);
        cheats.assertEq(box.last(), address(this));
        selectShard(2);
        cheats.assertEq(address(box).code.length, 0);
        selectShard(0);
        cheats.assertEq(heir.count(), 1);
    }

    function test_aHelperAtATakenAddressCannotRelay() external {
        new Box();
        selectShard(1);
        Courier taken = new Courier();
        Courier free = new Courier{salt: 0}();
        selectShard(0);
        free.deliver();
        selectShard(1);
        try taken.deliver() { revert("relayed"); } catch Error(string memory reason) {
            cheats.assertEq(bytes32(bytes(reason)), "assertion failed: another shard ");
        }
    }
}
