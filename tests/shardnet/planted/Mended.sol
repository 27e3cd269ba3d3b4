// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {Application} from "./Applications.sol";
import {INBOX} from "./IInbox.sol";

/// Ignores a total that is older than its own.
contract MendedFund is Application {
    uint256 public total;

    function deposit() external onlyMember {
        send(abi.encodeCall(this.onTotal, (++total)));
    }

    function onTotal(uint256 value) external {
        if (value > total) total = value;
    }
}

/// Has room for any number of early commands.
contract MendedCommands is Application {
    mapping(uint256 => bool) private hasArrived;
    uint256 public count;

    function submit() external onlyMember {
        send(abi.encodeCall(this.onCommand, (++count)));
    }

    function onCommand(uint256 number) external {
        hasArrived[number] = true;
        while (hasArrived[count + 1]) count++;
    }
}

/// Sends the user along with each request for a price.
contract MendedVault is Application {
    mapping(address => bool) private hasShare;
    mapping(address => int256) public owed;

    function deposit() external onlyMember {
        send(abi.encodeCall(this.onDeposit, (msg.sender)));
    }

    function onDeposit(address user) external {
        hasShare[user] = true;
        if (INBOX.thisShard() == 1) send(abi.encodeCall(this.onDeposit, (user)));
    }

    function redeem() external {
        require(hasShare[msg.sender], "no share yet");
        hasShare[msg.sender] = false;
        owed[msg.sender]++;
        send(abi.encodeCall(this.onQuestion, (msg.sender)));
    }

    function onQuestion(address user) external {
        send(abi.encodeCall(this.onPrice, (user)));
    }

    function onPrice(address user) external {
        owed[user]--;
    }
}

/// Counts a loan as soon as it is requested.
contract MendedLender is Application {
    uint256 private requested;
    uint256 public lent;

    function borrow() external onlyMember {
        if (requested == 4) return;
        requested++;
        send(abi.encodeCall(this.onLoan, ()));
    }

    function onLoan() external {
        lent++;
        if (INBOX.thisShard() == 1) send(abi.encodeCall(this.onLoan, ()));
    }
}
