// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {INBOX} from "../IInbox.sol";
import {Adapter, Request} from "./Adapter.sol";
import {JobState} from "./IAdapter.sol";
import {Attempt} from "./Jobs.sol";

interface IHyperlaneRecipient {
    function handle(uint32 origin, bytes32 sender, bytes calldata body) external payable;
    function interchainSecurityModule() external view returns (address);
}

/// A Hyperlane mailbox between shards. Its quote is zero, and it calls neither hooks nor security modules. Jobs may run in any order.
contract HyperlaneMailbox is Adapter {
    uint8 public constant VERSION = 3;
    /// The gas of a message whose metadata names none.
    uint256 private constant DEFAULT_GAS = 50_000;
    /// Hyperlane's message is its version, nonce, origin, sender, destination, recipient and body. The content is the gas, then that.
    uint256 private constant MESSAGE_AT = 8;
    uint256 private constant ORIGIN_AT = MESSAGE_AT + 5;
    uint256 private constant SENDER_AT = MESSAGE_AT + 9;
    uint256 private constant DESTINATION_AT = MESSAGE_AT + 41;
    uint256 private constant RECIPIENT_AT = MESSAGE_AT + 45;
    uint256 private constant BODY_AT = MESSAGE_AT + 77;
    /// The standard metadata is its variant, a value, the gas and a refund address. It may end after any of them.
    uint256 private constant GAS_AT = 34;
    uint256 private constant REFUND_AT = 66;

    uint32 public nonce;
    bytes32 public latestDispatchedId;
    /// The account that ran a delivered message.
    mapping(bytes32 id => address) public processor;

    event Dispatch(address indexed sender, uint32 indexed destination, bytes32 indexed recipient, bytes message);
    event DispatchId(bytes32 indexed messageId);
    event Process(uint32 indexed origin, bytes32 indexed sender, address indexed recipient);
    event ProcessId(bytes32 indexed messageId);

    /// The recipient is not an address that is padded on the left.
    error InvalidRecipient(bytes32 recipient);
    error UnknownMetadataVariant(bytes2 variant);

    function standard() external pure returns (string memory) {
        return "hyperlane";
    }

    function localDomain() public view returns (uint32) {
        return uint32(idOf(INBOX.thisShard()));
    }

    function delivered(bytes32 id) public view returns (bool) {
        return records[id].state == JobState.Done;
    }

    function processedAt(bytes32 id) external view returns (uint48) {
        return delivered(id) ? records[id].triedIn : 0;
    }

    function defaultIsm() external pure returns (address) {}

    function defaultHook() external pure returns (address) {}

    function requiredHook() external pure returns (address) {}

    function recipientIsm(address recipient) external view returns (address) {
        (bool success, bytes memory output) = recipient.staticcall(abi.encodeCall(IHyperlaneRecipient.interchainSecurityModule, ()));
        return success && output.length >= 32 ? abi.decode(output, (address)) : address(0);
    }

    function quoteDispatch(uint32, bytes32, bytes calldata) external pure returns (uint256) {}

    function quoteDispatch(uint32, bytes32, bytes calldata, bytes calldata) external pure returns (uint256) {}

    function quoteDispatch(uint32, bytes32, bytes calldata, bytes calldata, address) external pure returns (uint256) {}

    function dispatch(uint32 destination, bytes32 recipient, bytes memory body) external payable returns (bytes32) {
        return dispatch(destination, recipient, body, "");
    }

    function dispatch(uint32 destination, bytes32 recipient, bytes memory body, bytes memory metadata, address) external payable returns (bytes32) {
        return dispatch(destination, recipient, body, metadata);
    }

    /// Send a message with the gas in `metadata`, and return its id. All attached coins go to the refund address.
    function dispatch(uint32 destination, bytes32 recipient, bytes memory body, bytes memory metadata) public payable returns (bytes32 id) {
        if (uint256(recipient) >> 160 != 0) revert InvalidRecipient(recipient);
        (uint256 gas, address refundTo) = readMetadata(metadata);
        checkLimits(body.length, gas);
        bytes memory message = abi.encodePacked(VERSION, nonce++, localDomain(), uint256(uint160(msg.sender)), destination, recipient, body);
        id = keccak256(message);
        latestDispatchedId = id;
        emit Dispatch(msg.sender, destination, recipient, message);
        emit DispatchId(id);
        // The refund is not part of the pool.
        reserved += msg.value;
        post(destinationOf(destination), id, abi.encodePacked(uint64(gas), message), 0, gas, 1);
        reserved -= msg.value;
        refund(refundTo, msg.value);
    }

    /// Run the pending job of a message that has arrived, with the caller's gas and coins. Revert if it fails.
    function process(bytes calldata, bytes calldata message) external payable {
        retry(keccak256(message), "");
    }

    /// A domain is a chain id. Chain ids that do not fit 32 bits give domains from 1.
    function firstId() internal view override returns (uint256) {
        uint256 first = firstChainId();
        return first <= type(uint32).max - 32 ? first : 1;
    }

    function accept(bytes32 id, uint32 source, bytes memory content) internal view override returns (Request memory) {
        bool isForHere = numberAt(content, ORIGIN_AT, 4) == idOf(source) && numberAt(content, DESTINATION_AT, 4) == localDomain();
        if (!isForHere || id != keccak256(slice(content, MESSAGE_AT, content.length))) revert BadMessage(id);
        address recipient = address(uint160(numberAt(content, RECIPIENT_AT, 32)));
        return Request(recipient, IHyperlaneRecipient.handle.selector, uint64(numberAt(content, 0, MESSAGE_AT)), 0, 0);
    }

    function deliver(bytes32 id, bytes memory content, Attempt memory terms) internal override {
        uint32 origin = uint32(numberAt(content, ORIGIN_AT, 4));
        bytes32 sender = bytes32(numberAt(content, SENDER_AT, 32));
        address recipient = records[id].app;
        processor[id] = terms.executor;
        emit Process(origin, sender, recipient);
        emit ProcessId(id);
        callApp(recipient, abi.encodeCall(IHyperlaneRecipient.handle, (origin, sender, slice(content, BODY_AT, content.length))), terms);
    }

    function readMetadata(bytes memory metadata) private view returns (uint256 gas, address refundTo) {
        if (metadata.length != 0 && bytes2(metadata) != 0x0001) revert UnknownMetadataVariant(bytes2(metadata));
        if (metadata.length >= REFUND_AT) gas = numberAt(metadata, GAS_AT, 32);
        if (metadata.length >= REFUND_AT + 20) refundTo = address(uint160(numberAt(metadata, REFUND_AT, 20)));
        // A router names zero gas until its owner has called `setDestinationGas`.
        return (gas == 0 ? DEFAULT_GAS : gas, refundTo == address(0) ? msg.sender : refundTo);
    }
}
