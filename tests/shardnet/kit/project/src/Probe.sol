// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {INBOX} from "shardnet-kit/contracts/IInbox.sol";
import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";
import {ShardApp} from "shardnet-kit/contracts/ShardApp.sol";

/// A second contract with storage, for the gas of cold accounts and slots.
contract Ledger {
    uint256[4] public cells;

    function bump() external { for (uint256 i; i < 4; i++) cells[i]++; }
}

/// Pays an account from another address than its caller's.
contract Debtor {
    function pay(address to) external payable { payable(to).transfer(msg.value); }
}

/// Does whatever a test asks of it, and logs what it sees.
contract Probe is ShardApp {
    uint256 public count;
    Ledger public immutable ledger = new Ledger();
    Debtor private immutable debtor = new Debtor();

    event Seen(uint32 here, uint256 chainId, uint32 source, address sender, address caller, address origin, uint256 value);
    event Result(bool success, bytes data, uint32 source, address sender);

    error Refused(string text);

    function note() external payable returns (uint256) {
        (uint32 source, address sender) = remoteCaller();
        emit Seen(thisShard(), block.chainid, source, sender, msg.sender, tx.origin, msg.value);
        return ++count;
    }

    function twinOnly() external onlyTwin { count++; }
    function trusting(uint32 shard, address sender) external onlyRemote(shard, sender) { count++; }
    function bump() external { ledger.bump(); }
    function refuse(string calldata text) external payable { revert Refused(text); }
    function demand(string calldata text) external pure { revert(text); }
    function overflow() external view returns (uint256) { return block.chainid + type(uint256).max; }
    function spin() external payable { while (true) count++; }
    function payBack(uint256 amount) external payable { payable(msg.sender).transfer(amount); }
    function setAndClear() external { count++; count--; }
    function returnBytes(uint256 size) external pure { assembly { return(0, size) } }

    /// Make a call, and pass on its revert data.
    function run(address to, uint256 value, bytes memory data) public payable {
        (bool success, bytes memory output) = to.call{value: value}(data);
        if (!success) assembly { revert(add(output, 32), mload(output)) }
    }

    function runAndRevert(address to, uint256 value, bytes calldata data) external payable {
        run(to, value, data);
        revert Refused("after the call");
    }

    /// Make the same call three times. The first and the last are reverted.
    function runBetweenReverts(address to, uint256 value, bytes calldata data) external payable {
        try this.runAndRevert(to, value, data) {} catch {}
        run(to, 2 * value, data);
        try this.runAndRevert(to, 0, data) {} catch {}
    }

    /// Pay `own` wei to the origin, between two payments of `other` wei that another contract makes.
    function payOrigin(uint256 own, uint256 other) external payable {
        debtor.pay{value: other}(tx.origin);
        payable(tx.origin).transfer(own);
        debtor.pay{value: other}(tx.origin);
    }

    /// Pay the origin in a call that fails. Then let another contract pay as much.
    function regretPayment(uint256 amount, bool isHalt) external payable {
        try this.payAndFail{gas: 30_000}(amount, isHalt) {} catch {}
        debtor.pay{value: amount}(tx.origin);
    }

    function payAndFail(uint256 amount, bool isHalt) external {
        payable(tx.origin).transfer(amount);
        if (isHalt) assembly { mstore(not(0), 0) }
        revert Refused("after the payment");
    }

    /// Transfer `amount` wei to this contract's alias on shard 1, and then make a call there.
    function fundAliasAndAsk(uint256 amount, bytes memory data) external payable {
        OUTBOX.transfer{value: amount}(1, INBOX.aliasOf(0, address(this)));
        callShardWithCallback(1, address(this), data, amount, msg.value - amount, 200_000, 100_000);
    }

    function tell(uint32 shard, address to, bytes memory data, uint256 amount) external payable {
        callShard(shard, to, data, amount, msg.value, 200_000);
    }

    function ask(uint32 shard, address to, bytes memory data, uint256 amount, uint64 callbackGas) external payable {
        callShardWithCallback(shard, to, data, amount, msg.value, 200_000, callbackGas);
    }

    /// Write to the ledger now, and again in the callback.
    function bumpAndAsk(uint64 callbackGas) external payable {
        ledger.bump();
        callShardWithCallback(1, address(this), abi.encodeCall(this.returnBytes, 9), 0, msg.value, 200_000, callbackGas);
    }

    /// Revert for a result of 7 bytes, try to send a message for one of 8, and only write to the ledger for one of 9.
    function onResult(bytes32, bool success, bytes calldata data) internal override {
        if (data.length == 9) return ledger.bump();
        if (data.length == 7) revert Refused("in the callback");
        if (data.length == 8) callShard(1, address(this), "", 0, 0, 200_000);
        (uint32 source, address sender) = INBOX.messageSender();
        emit Result(success, data, source, sender);
        count += 100;
    }
}

contract Picky {
    error Odd(uint256 number);

    constructor(uint256 number) payable {
        if (number % 2 == 1) revert Odd(number);
    }
}
