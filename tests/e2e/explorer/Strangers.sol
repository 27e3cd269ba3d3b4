// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";

/// A contract whose getters return what a test has stored, and which emits any event of a token.
contract Puppet {
    event Transfer(address indexed from, address indexed to, uint256 value);
    event SentTo(bytes32 indexed id, uint32 indexed shard, address indexed sender, address to, uint256 amount);

    mapping(bytes4 selector => bytes) private outputs;

    /// Each number gives another deterministic address.
    constructor(uint256) {}

    /// A getter with an output of one byte burns all its gas.
    function set(string calldata signature, bytes calldata output) external {
        outputs[bytes4(keccak256(bytes(signature)))] = output;
    }

    function announce(address from, address to, uint256 value, uint256 times) public {
        for (uint256 i; i < times; i++) emit Transfer(from, to, value);
    }

    /// Announce a transfer to shard 1. With a fee, send a real message too, on which the twin mints nothing.
    function pretend(address to, uint256 value) external payable {
        bytes32 id;
        bytes memory call = abi.encodeCall(this.announce, (to, to, 0, 0));
        if (msg.value != 0) id = OUTBOX.send{value: msg.value}(1, address(this), 0, 100_000, msg.sender, call);
        emit Transfer(msg.sender, address(0), value);
        emit SentTo(id, 1, msg.sender, to, value);
    }

    fallback(bytes calldata) external returns (bytes memory output) {
        output = outputs[msg.sig];
        require(output.length != 0);
        while (output.length == 1) {}
    }
}

contract Note {
    event Transfer(address indexed from, address indexed to, uint256 value);

    constructor() {
        emit Transfer(address(0), msg.sender, 1);
    }
}

contract Crowd {
    /// Let `count` different contracts emit a transfer each.
    function gather(uint256 count) external {
        for (uint256 i; i < count; i++) new Note();
    }

    /// Send `count` coin transfers to shard 1.
    function scatter(uint256 count) external payable {
        for (uint256 i; i < count; i++) OUTBOX.transfer{value: msg.value / count}(1, msg.sender);
    }
}
