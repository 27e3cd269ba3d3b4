// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {INBOX} from "./IInbox.sol";
import {OUTBOX} from "./IOutbox.sol";

contract Bell {
    event Rang();

    function ring() external {
        emit Rang();
    }
}

/// `ask` runs one of the other functions on the other shard. Many of them leave a trace of `isOpen`, each in another place.
contract Probe {
    Bell private immutable bell = new Bell();
    bool public isOpen;
    uint256 public switches;
    uint256 public mark;
    uint256 public count;

    event Seen(bool isOpen);

    receive() external payable {}

    function ask(bytes calldata data) external {
        OUTBOX.send{value: 0.01 ether}(1 - INBOX.thisShard(), address(this), 0, 1_000_000, address(0xFEE00), data);
    }

    function set(bool value) external {
        isOpen = value;
        switches++;
    }

    function note(uint256 value) external {
        mark = value;
    }

    function add() external {
        count++;
    }

    function addIfClosed() external {
        require(!isOpen, "open");
        count++;
    }

    function assertClosed() external {
        assert(!isOpen);
        count++;
    }

    function handle(uint32, bytes32, bytes calldata) external payable {
        assert(!isOpen);
    }

    function pay() external {
        payable(address(uint160(isOpen ? 0xC0FFEF : 0xC0FFEE))).transfer(1);
    }

    function log() external {
        emit Seen(isOpen);
    }

    function logAndClose() external {
        emit Seen(isOpen);
        isOpen = false;
    }

    function logAfterBell() external {
        if (isOpen) bell.ring();
        emit Seen(false);
    }

    function time() external view returns (uint256) {
        return block.timestamp;
    }

    function noteTime() external {
        mark = block.timestamp;
    }

    function addIfLater() external {
        if (mark != 0 && block.timestamp > mark) count++;
    }

    /// Counts only once per second, as an oracle does that drops a price which is not newer.
    function addIfNewer() external {
        if (block.timestamp > mark) count++;
        mark = block.timestamp;
    }

    function requireLater() external view {
        require(block.timestamp > mark, "too early");
    }

    function noteNumber() external {
        mark = block.number;
    }

    function addIfFeeChanged() external {
        if (mark != 0 && mark != block.basefee) count++;
        mark = block.basefee;
    }

    function noteQuote() external {
        mark = OUTBOX.quote(1 - INBOX.thisShard(), 100_000);
    }

    function noteRandom() external {
        mark = block.prevrandao;
    }

    function noteHash() external {
        mark = uint256(blockhash(block.number - 1));
    }

    function readTaken() external view {
        INBOX.taken(0);
    }

    function readHistory() external view {
        (bool success,) = 0x0000F90827F1C53a10cb7A02335B175320002935.staticcall(abi.encode(block.number - 1));
        success;
    }

    /// Keeps a message going between the shards once this one is open.
    function bounce(bool isStarted) external {
        if (isOpen || isStarted) this.ask(abi.encodeCall(this.bounce, (true)));
    }

    function work(uint256 rounds) external {
        bytes32 digest;
        for (uint256 i; i < rounds; i++) digest = keccak256(abi.encode(digest));
        mark = uint256(digest);
    }
}

/// A register on each shard, with operations of which some commute. Drawn scenarios apply them directly and through messages.
contract Register {
    uint256 public value;
    uint256 public results;

    event Applied(uint8 operation, uint256 value);

    receive() external payable {}

    /// Each remaining entry of `route` passes the operation on to that shard.
    function run(uint8 operation, uint256 operand, uint32[] calldata route) public payable returns (uint256) {
        if (operation == 0) value += operand;
        if (operation == 1) value = 3 * value + operand;
        if (operation == 2) value = operand;
        if (operation == 3) require(value++ % 2 == 0, "odd");
        if (operation == 4) value = block.number;
        if (operation == 5) emit Applied(operation, value);
        if (operation == 6) payable(address(uint160(0xC0FFEE + value % 2))).transfer(operand);
        if (route.length != 0) send(0, operation, operand, route);
        return value;
    }

    /// Kind 0 is refunded on the destination, kind 1 here, and kind 2 has a callback.
    function send(uint8 kind, uint8 operation, uint256 operand, uint32[] calldata route) public {
        bytes memory data = abi.encodeCall(this.run, (operation, operand, route[1:]));
        address refunds = kind == 0 ? address(0xFEE00) : address(this);
        if (kind == 2) OUTBOX.callWithCallback{value: 0.01 ether}(route[0], address(this), operand, 900_000, 300_000, refunds, data);
        else OUTBOX.send{value: 0.01 ether}(route[0], address(this), operand, 900_000, refunds, data);
    }

    function onCrossShardResult(bytes32, bool success, bytes calldata data) external {
        results = 7 * results + (success ? abi.decode(data, (uint256)) + value : 5);
    }
}

/// Logs what a real LayerZero endpoint and Hyperlane mailbox log, and sends nothing.
contract Foreign {
    struct Origin {
        uint32 source;
        bytes32 sender;
        uint64 nonce;
    }

    event PacketSent(bytes packet, bytes options, address library_);
    event PacketDelivered(Origin origin, address receiver);
    event DispatchId(bytes32 indexed id);
    event ProcessId(bytes32 indexed id);

    function send(bool isHyperlane, uint64 nonce) external {
        bytes32 self = bytes32(uint256(uint160(address(this))));
        if (isHyperlane) emit DispatchId(keccak256(abi.encode(nonce)));
        else emit PacketSent(abi.encodePacked(uint8(1), nonce, uint32(30101), self, uint32(30110), self, bytes32(0), "hello"), "", address(1));
    }

    function relay(bool isHyperlane, uint64 nonce) external {
        if (isHyperlane) emit ProcessId(keccak256(abi.encode(nonce)));
        else emit PacketDelivered(Origin(30101, bytes32(uint256(uint160(address(this)))), nonce), address(this));
    }
}

struct PacketOrigin {
    uint32 source;
    bytes32 sender;
    uint64 nonce;
}

interface IComposing {
    function sendCompose(address to, bytes32 guid, uint16 index, bytes calldata message) external;
}

/// A register that receives the messages of all three standards. Each payload is a call of `run`.
contract Courier {
    enum Operation { Add, Mix, Set, AddIfEven, KeepOutput, KeepBalance, Compose }

    uint256 public value;
    bytes32 public notes;
    address public interchainSecurityModule;
    uint8 public constant moduleType = 6;

    event Ran(uint256 operand);

    receive() external payable {}

    /// Apply an operation, and then call `target`, which is usually an adapter.
    function run(Operation operation, uint256 operand, address target, uint256 coins, bytes calldata data) external payable {
        if (operation == Operation.Mix) value = 3 * value + operand;
        else if (operation == Operation.Set) value = operand;
        else if (operation == Operation.AddIfEven) require((value += operand) % 2 == 0, "odd");
        else value += operand;
        emit Ran(operand);
        if (operation == Operation.KeepBalance) notes = keccak256(abi.encode(notes, target.balance));
        if (data.length == 0) return;
        (bool success, bytes memory output) = target.call{value: coins}(data);
        require(success, "the call failed");
        if (operation == Operation.KeepOutput) notes = keccak256(abi.encode(notes, output));
    }

    function becomeModule() external {
        interchainSecurityModule = address(this);
    }

    /// Keeps a trace of which nonce came with which body.
    function verify(bytes calldata, bytes calldata message) external returns (bool) {
        notes ^= keccak256(message);
        return true;
    }

    function handle(uint32, bytes32, bytes calldata body) external payable {
        deliver(body);
    }

    function receiveMessage(bytes32, bytes calldata, bytes calldata payload) external payable returns (bytes4) {
        deliver(payload);
        return this.receiveMessage.selector;
    }

    function lzReceive(PacketOrigin calldata, bytes32 guid, bytes calldata message, address, bytes calldata) external payable {
        if (abi.decode(message[4:], (Operation)) == Operation.Compose) IComposing(msg.sender).sendCompose(address(this), guid, 0, message);
        else deliver(message);
    }

    function lzCompose(address, bytes32, bytes calldata message, address, bytes calldata) external payable {
        deliver(message);
    }

    function allowInitializePath(PacketOrigin calldata) external pure returns (bool) {
        return true;
    }

    function deliver(bytes calldata payload) private {
        (bool success,) = address(this).call(payload);
        require(success, "the operation failed");
    }
}
