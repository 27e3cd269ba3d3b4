// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

contract Box {
    error Empty();

    address public creator = msg.sender;
    string public label;

    constructor(string memory first) payable { label = first; }

    function setLabel(string calldata next) external {
        if (bytes(next).length == 0) revert Empty();
        label = next;
    }
}

contract Mock {}

library Doubling {
    function twice(uint256 number) external pure returns (uint256) { return 2 * number; }
}

contract Linked {
    function twice(uint256 number) external pure returns (uint256) { return Doubling.twice(number); }
}

contract Factory {
    function create() external { new Box("child"); }

    function tryInVain() external {
        try new OnlyOn(0) {} catch {}
    }
}

contract OnlyOn {
    error WrongChain(uint256 id);

    constructor(uint256 id) {
        if (block.chainid != id) revert WrongChain(block.chainid);
    }
}

contract Branching {
    constructor() {
        if (block.chainid == 1) new Box("real");
        else new Mock();
    }
}

contract Proxy {
    bytes32 private constant SLOT = 0x360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc;

    constructor(address implementation) {
        assembly { sstore(SLOT, implementation) }
    }

    fallback(bytes calldata data) external returns (bytes memory) {
        address implementation;
        assembly { implementation := sload(SLOT) }
        (bool success, bytes memory output) = implementation.delegatecall(data);
        if (success) return output;
        assembly { revert(add(output, 32), mload(output)) }
    }
}
