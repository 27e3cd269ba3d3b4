// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {INBOX} from "./IInbox.sol";
import {OUTBOX} from "./IOutbox.sol";

interface IMailbox {
    function dispatch(uint32 domain, bytes32 to, bytes calldata body, bytes calldata metadata) external payable;
    function quoteDispatch(uint32 domain, bytes32 to, bytes calldata body, bytes calldata metadata) external view returns (uint256);
    function idOf(uint32 shard) external view returns (uint256);
}

/// An application on shards 0 and 1. Functions that start with `on` handle messages, and trust their callers.
abstract contract Application {
    uint64 private constant GAS = 3_000_000;
    /// An address without code gets its refund on the destination, which saves a message.
    address private constant REFUNDS = address(0xFEE00);
    IMailbox private mailbox;
    mapping(address => bool) private isMember;

    modifier onlyMember() {
        require(isMember[msg.sender], "not a member yet");
        _;
    }

    receive() external payable {}

    /// Without a mailbox, messages use Outbox, and keep their order.
    function setUp(IMailbox chosen) external payable {
        mailbox = chosen;
    }

    function join() external {
        send(abi.encodeCall(this.onJoin, (msg.sender)));
    }

    function onJoin(address user) external {
        isMember[user] = true;
        if (INBOX.thisShard() == 1) send(abi.encodeCall(this.onJoin, (user)));
    }

    function handle(uint32, bytes32, bytes calldata body) external payable {
        (bool success,) = address(this).call(body);
        require(success, "the handler reverted");
    }

    function send(bytes memory data) internal {
        uint32 other = 1 - INBOX.thisShard();
        if (address(mailbox) == address(0)) {
            OUTBOX.send{value: 0.01 ether}(other, address(this), 0, 1_000_000, REFUNDS, data);
        } else {
            bytes memory metadata = abi.encodePacked(uint16(1), uint256(0), uint256(GAS), address(this));
            uint32 domain = uint32(mailbox.idOf(other));
            bytes32 twin = bytes32(uint256(uint160(address(this))));
            mailbox.dispatch{value: mailbox.quoteDispatch(domain, twin, data, metadata)}(domain, twin, data, metadata);
        }
    }
}

/// Pays each member a grant once. The bug: only the confirmation marks it as paid.
contract Grants is Application {
    mapping(address => bool) private isPaid;
    mapping(address => uint256) public payments;

    function claim() external onlyMember {
        if (!isPaid[msg.sender]) send(abi.encodeCall(this.onClaim, (msg.sender)));
    }

    function onClaim(address user) external {
        payments[user]++;
        send(abi.encodeCall(this.onPaid, (user)));
    }

    function onPaid(address user) external {
        isPaid[user] = true;
    }
}

/// Sells five tickets. The bug: shard 0 trusts its copy of the count.
contract Tickets is Application {
    uint256 public sold;

    function buy() external onlyMember {
        if (sold < 5) send(abi.encodeCall(this.onBuy, ()));
    }

    function onBuy() external {
        send(abi.encodeCall(this.onSold, (++sold)));
    }

    function onSold(uint256 count) external {
        sold = count;
    }
}

/// Takes offers on shard 0, which are filled on shard 1. The bug: cancelling refunds before shard 1 has agreed.
contract Market is Application {
    mapping(address => bool) private isOpen;
    mapping(address => uint256) public payouts;

    function offer() external onlyMember {
        setOpen(msg.sender, true);
    }

    function cancel() external {
        close(msg.sender);
    }

    function fill(address seller) external onlyMember {
        close(seller);
    }

    function onOpen(address seller, bool open) external {
        isOpen[seller] = open;
    }

    function close(address seller) private {
        if (!isOpen[seller]) return;
        payouts[seller]++;
        setOpen(seller, false);
    }

    function setOpen(address seller, bool open) private {
        isOpen[seller] = open;
        send(abi.encodeCall(this.onOpen, (seller, open)));
    }
}

/// Moves tokens to shard 1, which can pause both sides. The bug: it drops the transfers that were under way.
contract Bridge is Application {
    bool private isPaused;
    uint256 public moved;

    function transfer() external onlyMember {
        require(!isPaused, "paused");
        moved++;
        send(abi.encodeCall(this.onTransfer, ()));
    }

    function onTransfer() external {
        if (!isPaused) moved++;
    }

    function pause(bool paused) external onlyMember {
        isPaused = paused;
        send(abi.encodeCall(this.onPause, (paused)));
    }

    function onPause(bool paused) external {
        isPaused = paused;
    }
}

/// Mirrors its total on shard 1. The bug: an old total can overwrite a new one.
contract Fund is Application {
    uint256 public total;

    function deposit() external onlyMember {
        send(abi.encodeCall(this.onTotal, (++total)));
    }

    function onTotal(uint256 value) external {
        total = value;
    }
}

/// Runs commands in their order, and keeps those that come early. The bug: it has room for only three.
contract Commands is Application {
    uint256[3] private early;
    uint256 public count;

    function submit() external onlyMember {
        send(abi.encodeCall(this.onCommand, (++count)));
    }

    function onCommand(uint256 number) external {
        if (number == count + 1) count++;
        else early[number % 3] = number;
        while (early[(count + 1) % 3] == count + 1) count++;
    }
}

/// Redeems a share at a price from shard 1. The bug: it remembers only the latest user who asked.
contract Vault is Application {
    address private asking;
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
        asking = msg.sender;
        owed[asking]++;
        send(abi.encodeCall(this.onQuestion, ()));
    }

    function onQuestion() external {
        send(abi.encodeCall(this.onPrice, ()));
    }

    function onPrice() external {
        owed[asking]--;
    }
}

/// Lends four coins of shard 1, and stops at three to leave a margin. The bug: the margin covers only one unconfirmed loan.
contract Lender is Application {
    uint256 public lent;

    function borrow() external onlyMember {
        if (lent < 3) send(abi.encodeCall(this.onLoan, ()));
    }

    function onLoan() external {
        lent++;
        if (INBOX.thisShard() == 1) send(abi.encodeCall(this.onLoan, ()));
    }
}
