// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {IOutbox} from "IOutbox.sol";

/// Burns a chosen amount of gas, on this shard or on another one.
contract Mill {
    IOutbox constant OUTBOX = IOutbox(address(0x5a01));

    mapping(address => bool) public isReady;

    error Jammed(uint256 code);

    function grind(uint256 gas) public view returns (uint256) {
        uint256 end = gasleft() - gas;
        while (gasleft() > end) {}
        return gas;
    }

    /// The call and its callback each burn `gas`.
    function grindOn(uint32 shard, uint256 gas) external payable {
        bytes memory data = abi.encodeCall(this.grind, (gas));
        OUTBOX.callWithCallback{value: msg.value}(shard, address(this), 0, uint64(gas + 50_000), uint64(gas + 50_000), msg.sender, data);
    }

    function onCrossShardResult(bytes32, bool success, bytes calldata data) external view {
        if (success) grind(abi.decode(data, (uint256)));
    }

    function handle(uint32, bytes32, bytes calldata message) external payable {
        grind(abi.decode(message, (uint256)));
    }

    function prepare() external {
        isReady[msg.sender] = true;
    }

    function finish() external view {
        require(isReady[msg.sender], "not ready");
    }

    function jam(uint256 code) public pure {
        if (code != 0) revert Jammed(code);
    }

    function jamOn(uint32 shard, uint256 code) external payable {
        OUTBOX.send{value: msg.value}(shard, address(this), 0, 50_000, msg.sender, abi.encodeCall(this.jam, (code)));
    }
}
