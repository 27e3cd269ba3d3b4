// SPDX-License-Identifier: MIT
pragma solidity 0.8.30;

import "wake/console.sol";

contract Ledger {
    error Overdrawn(uint256 balance, uint256 wanted);

    mapping(address => uint256) public balanceOf;

    function credit(address owner, uint256 amount) external {
        balanceOf[owner] += amount;
    }

    function debit(address owner, uint256 amount) external {
        if (amount > balanceOf[owner]) revert Overdrawn(balanceOf[owner], amount);
        balanceOf[owner] -= amount;
    }
}

contract Bank {
    event Deposited(address indexed owner, uint256 amount);

    Ledger public ledger = new Ledger();

    function deposit() external payable returns (uint256) {
        console.log("deposit of", msg.value);
        ledger.credit(msg.sender, msg.value);
        emit Deposited(msg.sender, msg.value);
        return ledger.balanceOf(msg.sender);
    }

    function withdraw(uint256 amount) external {
        ledger.debit(msg.sender, amount);
        payable(msg.sender).transfer(amount);
    }

    function halt() external {
        assembly {
            invalid()
        }
    }

    function digest(uint256 rounds) external returns (bytes32 result) {
        for (uint256 i; i < rounds; i++) result = keccak256(abi.encode(result, i));
        emit Deposited(msg.sender, 0);
    }

    function time() external view returns (uint256) {
        return block.timestamp;
    }
}
