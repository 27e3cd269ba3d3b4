// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {Application} from "./Applications.sol";
import {INBOX} from "./IInbox.sol";

/// Marks a grant as claimed before it sends the claim.
contract MendedGrants is Application {
    mapping(address => bool) private isClaimed;
    mapping(address => bool) private isPaid;
    mapping(address => uint256) public payments;

    function claim() external onlyMember {
        if (isClaimed[msg.sender]) return;
        isClaimed[msg.sender] = true;
        send(abi.encodeCall(this.onClaim, (msg.sender)));
    }

    function onClaim(address user) external {
        payments[user]++;
        send(abi.encodeCall(this.onPaid, (user)));
    }

    function onPaid(address user) external {
        isPaid[user] = true;
    }
}

/// Checks the count again on shard 1, which owns it.
contract MendedTickets is Application {
    uint256 public sold;

    function buy() external onlyMember {
        if (sold < 5) send(abi.encodeCall(this.onBuy, ()));
    }

    function onBuy() external {
        if (sold < 5) send(abi.encodeCall(this.onSold, (++sold)));
    }

    function onSold(uint256 count) external {
        sold = count;
    }
}

/// Lets shard 1 decide between a cancellation and a fill. Shard 0 refunds only once shard 1 has agreed.
contract MendedMarket is Application {
    mapping(address => bool) private isOpen;
    mapping(address => uint256) public payouts;

    function offer() external onlyMember {
        isOpen[msg.sender] = true;
        send(abi.encodeCall(this.onOffer, (msg.sender)));
    }

    function cancel() external {
        if (isOpen[msg.sender]) send(abi.encodeCall(this.onCancel, (msg.sender)));
    }

    function fill(address seller) external onlyMember {
        if (!isOpen[seller]) return;
        payouts[seller]++;
        close(seller, false);
    }

    function onOffer(address seller) external {
        isOpen[seller] = true;
    }

    function onCancel(address seller) external {
        if (isOpen[seller]) close(seller, true);
    }

    function onClosed(address seller, bool isCancelled) external {
        isOpen[seller] = false;
        if (isCancelled) payouts[seller]++;
    }

    function close(address seller, bool isCancelled) private {
        isOpen[seller] = false;
        send(abi.encodeCall(this.onClosed, (seller, isCancelled)));
    }
}

/// Pauses only new transfers, and completes those that are under way.
contract MendedBridge is Application {
    bool private isPaused;
    uint256 public moved;

    function transfer() external onlyMember {
        require(!isPaused, "paused");
        moved++;
        send(abi.encodeCall(this.onTransfer, ()));
    }

    function onTransfer() external {
        moved++;
    }

    function pause(bool paused) external onlyMember {
        isPaused = paused;
        send(abi.encodeCall(this.onPause, (paused)));
    }

    function onPause(bool paused) external {
        isPaused = paused;
    }
}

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
