// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

library Fees {
    function net(uint256 amount) external pure returns (uint256) {
        return amount - 1;
    }
}

/// Counts deposits. <img src=x onerror="document.title='injected'">
contract Vault {
    uint256 public immutable limit;
    uint256 public total;

    event Deposited(uint256 credited);

    constructor(uint256 most) {
        limit = most;
    }

    function deposit(uint256 amount) external {
        require(amount <= limit);
        uint256 credited = Fees.net(amount);
        total += credited;
        emit Deposited(credited);
    }
}

contract Front {
    bytes32 private constant SLOT = 0x360894a13ba1a3210667c828492db98dca3e2076cc3735a920a3ca505d382bbc;

    constructor(address target) {
        assembly {
            sstore(SLOT, target)
        }
    }

    fallback(bytes calldata input) external returns (bytes memory) {
        address target;
        assembly {
            target := sload(SLOT)
        }
        (bool succeeded, bytes memory output) = target.delegatecall(input);
        require(succeeded);
        return output;
    }
}
