// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {Adapter, Request} from "../../Adapter.sol";
import {IErc7786Recipient} from "../../Erc7786Gateway.sol";
import {Attempt} from "../../Jobs.sol";

/// An ERC-7786 gateway whose jobs have the gas that a developer has chosen. In all else it equals Erc7786Gateway.
/// It cannot inherit from that contract, whose source is fixed and has no virtual functions.
contract StrictErc7786Gateway is Adapter {
    /// The standard names no gas. With this much, a short message's job still runs on arrival.
    uint64 private constant DEFAULT_GAS = 500_000;
    /// Development controls write the chosen gas to this slot on every shard.
    bytes32 private constant GAS_SLOT = keccak256("shardnet.erc7786.jobGas");
    /// ERC-7930: version 1, and the chain type of Ethereum.
    bytes4 private constant ADDRESS_PREFIX = 0x00010000;
    /// A message's content is its nonce, sender, recipient, value and payload.
    uint256 private constant SENDER_AT = 8;
    uint256 private constant RECIPIENT_AT = 28;
    uint256 private constant VALUE_AT = 48;
    uint256 private constant PAYLOAD_AT = 80;

    uint64 private nonce;

    event MessageSent(bytes32 indexed sendId, bytes sender, bytes recipient, bytes payload, uint256 value, bytes[] attributes);

    error UnsupportedAttribute(bytes4 selector);
    /// The recipient is not an ERC-7930 address with a chain id and an account of 20 bytes.
    error InvalidRecipient(bytes recipient);
    /// A job's reason: `receiveMessage` did not return its selector.
    error WrongReturnValue(bytes32 returned);

    function standard() external pure returns (string memory) {
        return "erc7786";
    }

    /// Return the gas of a job that arrives now.
    function jobGas() public view returns (uint64 chosen) {
        bytes32 slot = GAS_SLOT;
        assembly ("memory-safe") { chosen := sload(slot) }
        return chosen == 0 ? DEFAULT_GAS : chosen;
    }

    function supportsAttribute(bytes4) external pure returns (bool) {
        return false;
    }

    /// Send a message. Return zero, which means that it needs no further action.
    function sendMessage(bytes memory recipient, bytes memory payload, bytes[] memory attributes) external payable returns (bytes32) {
        if (attributes.length != 0) revert UnsupportedAttribute(bytes4(attributes[0]));
        checkLimits(payload.length, jobGas());
        (uint256 chainId, address to) = parse(recipient);
        bytes memory content = abi.encodePacked(++nonce, msg.sender, to, msg.value, payload);
        emit MessageSent(0, format(block.chainid, msg.sender), recipient, payload, msg.value, attributes);
        post(destinationOf(chainId), receiveId(block.chainid, content), content, msg.value, jobGas(), 1);
        return 0;
    }

    function firstId() internal view override returns (uint256) {
        return firstChainId();
    }

    function accept(bytes32 id, uint32 source, bytes memory content) internal view override returns (Request memory) {
        if (id != receiveId(idOf(source), content)) revert BadMessage(id);
        address to = address(uint160(numberAt(content, RECIPIENT_AT, 20)));
        return Request(to, IErc7786Recipient.receiveMessage.selector, jobGas(), numberAt(content, VALUE_AT, 32), 0);
    }

    function deliver(bytes32 id, bytes memory content, Attempt memory terms) internal override {
        bytes memory sender = format(idOf(records[id].source), address(uint160(numberAt(content, SENDER_AT, 20))));
        bytes memory data = abi.encodeCall(IErc7786Recipient.receiveMessage, (id, sender, slice(content, PAYLOAD_AT, content.length)));
        bytes32 returned = callApp(records[id].app, data, terms);
        if (returned != IErc7786Recipient.receiveMessage.selector) fail(abi.encodeWithSelector(WrongReturnValue.selector, returned), terms);
    }

    function receiveId(uint256 sourceChainId, bytes memory content) private view returns (bytes32) {
        return keccak256(abi.encodePacked(sourceChainId, this, content));
    }

    /// Read an ERC-7930 address: after the prefix come the chain id and the account, each after its length.
    function parse(bytes memory text) private pure returns (uint256 chainId, address account) {
        if (text.length < 5 || bytes4(text) != ADDRESS_PREFIX) revert InvalidRecipient(text);
        uint256 size = uint8(text[4]);
        if (size == 0 || size > 32 || text.length != size + 26 || uint8(text[5 + size]) != 20) revert InvalidRecipient(text);
        return (numberAt(text, 5, size), address(uint160(numberAt(text, 6 + size, 20))));
    }

    function format(uint256 chainId, address account) private pure returns (bytes memory) {
        bytes memory chain;
        for (; chainId != 0; chainId >>= 8) chain = abi.encodePacked(uint8(chainId), chain);
        return abi.encodePacked(ADDRESS_PREFIX, uint8(chain.length), chain, uint8(20), account);
    }
}
