// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {OUTBOX} from "IOutbox.sol";
import {ShardApp} from "ShardApp.sol";

contract Ledger {
    struct Entry { int16 change; string[] notes; }

    uint256 public total;
    address public lastPayer;

    error TooMuch(uint256 wanted, uint256 limit);

    function add(uint256 amount) external payable {
        if (amount > 100) revert TooMuch(amount, 100);
        total += amount;
        lastPayer = msg.sender;
    }

    function clear() external { total = 0; }

    function echo(Entry[] calldata given, bytes calldata raw) external pure returns (Entry[] memory entries, bytes memory data) {
        return (given, raw);
    }

    function share(uint256 parts) external pure returns (uint256) { return 12 / parts; }

    function closed() external pure returns (bool) { revert("not today"); }
}

contract Child {
    function parent() external pure returns (uint8) { return 1; }
}

contract ChildFactory {
    function make() external returns (Child) { return new Child(); }
}

contract Unused {
    function unused() external {}
}

/// Passes a call back and forth between shards 0 and 1. The last call fails if asked to.
contract Relay is ShardApp {
    error Dropped(uint256 code);

    function pass(uint32 shard, uint256 left, bool fails) external payable returns (uint256, string memory) {
        if (left == 0 && fails) revert Dropped(7);
        if (left > 0) {
            bytes memory data = abi.encodeCall(this.pass, (1 - shard, left - 1, fails));
            OUTBOX.callWithCallback{value: msg.value}(shard, address(this), msg.value / 2, uint64(480_000 * left), 100_000, address(0xdead), data);
        }
        return (left, "passed");
    }
}
