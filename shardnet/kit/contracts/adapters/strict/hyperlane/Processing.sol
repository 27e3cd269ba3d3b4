// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {INBOX} from "../../../IInbox.sol";
import {Request} from "../../Adapter.sol";
import {JobState} from "../../IAdapter.sol";
import {Attempt} from "../../Jobs.sol";
import {BODY_AT, DESTINATION_AT, ORIGIN_AT, RECIPIENT_AT, SENDER_AT, accountAt, field} from "./Formats.sol";
import {IHyperlaneApp, IHyperlaneModule, IMailboxState} from "./Interfaces.sol";
import {Relayer} from "./Relayer.sol";

/// The receiving half of the strict mailbox.
///
/// As on Hyperlane, only the recipient's security module decides whether a message is authentic. So `process` also takes a message
/// that has not arrived, and the record of processed messages is separate from that of jobs. A job is the relayer's attempt.
abstract contract Processing is Relayer, IMailboxState {
    struct Processed {
        address by;
        uint48 inBlock;
    }

    uint8 public constant VERSION = 3;
    /// The relayer of a job that runs on arrival. `shardnet dev` and `explore` run jobs from the same account.
    address public constant RELAYER = address(0xa0b5);
    /// Gas for building a job's metadata and for its security module, besides the job's own.
    uint256 public constant MODULE_GAS_MAX = 3_000_000;
    uint256 private constant MODULE_REASON_BYTES_MAX = 1024;
    /// A job's content is its gas, then the message.
    uint256 private constant MESSAGE_AT = 8;

    mapping(bytes32 id => Processed) private processed;

    event Process(uint32 indexed origin, bytes32 indexed sender, address indexed recipient);
    event ProcessId(bytes32 indexed messageId);

    /// A job's reason: the security module used up its gas.
    error ModuleOutOfGas(uint256 gas, string remedy);

    function defaultIsm() public view virtual returns (address);

    function localDomain() public view returns (uint32) {
        return uint32(idOf(INBOX.thisShard()));
    }

    function hasArrived(bytes32 id) external view returns (bool) {
        return records[id].state != JobState.Unknown;
    }

    function delivered(bytes32 id) public view returns (bool) {
        return processed[id].inBlock != 0;
    }

    function processor(bytes32 id) external view returns (address) {
        return processed[id].by;
    }

    function processedAt(bytes32 id) external view returns (uint48) {
        return processed[id].inBlock;
    }

    function recipientIsm(address recipient) public view returns (address) {
        (bool success, bytes memory output) = recipient.staticcall(abi.encodeCall(IHyperlaneApp.interchainSecurityModule, ()));
        address own = success && output.length != 0 ? abi.decode(output, (address)) : address(0);
        return own == address(0) ? defaultIsm() : own;
    }

    /// Verify a message with `metadata`, and call its recipient with the caller's gas and coins. This completes its job, if it has one.
    function process(bytes calldata metadata, bytes calldata message) external payable {
        bytes32 id = keccak256(message);
        if (field(message, 0, 1) != VERSION) revert("Mailbox: bad version");
        if (field(message, DESTINATION_AT, 4) != localDomain()) revert("Mailbox: unexpected destination");
        if (delivered(id)) revert("Mailbox: already delivered");
        bool hasJob = records[id].state == JobState.Pending;
        if (hasJob) complete(id);
        requireVerified(markProcessed(message, msg.sender), metadata, message);
        (uint32 origin, bytes32 sender, address recipient) = partiesOf(message);
        IHyperlaneApp(recipient).handle{value: msg.value}(origin, sender, message[BODY_AT:]);
        if (hasJob) emit JobDone(id);
    }

    /// Verify a job's message in a frame of its own, and return the call data for its recipient. Only the mailbox calls this.
    function verifyJob(bytes calldata message, address relayer) external returns (bytes memory) {
        requireSelf();
        address module = markProcessed(message, relayer);
        requireVerified(module, module == defaultIsm() ? bytes("") : metadataFor(module, message, relayer, 0), message);
        (uint32 origin, bytes32 sender,) = partiesOf(message);
        return abi.encodeCall(IHyperlaneApp.handle, (origin, sender, message[BODY_AT:]));
    }

    function accept(bytes32 id, uint32 source, bytes memory content) internal view override returns (Request memory) {
        bytes memory message = slice(content, MESSAGE_AT, content.length);
        bool isForHere = numberAt(message, ORIGIN_AT, 4) == idOf(source) && numberAt(message, DESTINATION_AT, 4) == localDomain();
        if (!isForHere || id != keccak256(message)) revert BadMessage(id);
        address recipient = address(uint160(numberAt(message, RECIPIENT_AT, 32)));
        return Request(recipient, IHyperlaneApp.handle.selector, uint64(numberAt(content, 0, MESSAGE_AT)), 0, 0);
    }

    function deliver(bytes32 id, bytes memory content, Attempt memory terms) internal override {
        // Somebody has called `process` before the message arrived.
        if (delivered(id)) return;
        address relayer = terms.executor == INBOX.aliasOf(records[id].source, address(this)) ? RELAYER : terms.executor;
        bytes memory message = slice(content, MESSAGE_AT, content.length);
        uint256 before = gasleft();
        try this.verifyJob{gas: MODULE_GAS_MAX}(message, relayer) returns (bytes memory data) {
            callApp(records[id].app, data, terms);
        } catch (bytes memory reason) {
            uint256 used = before - gasleft();
            // A module that may have lacked gas has not rejected the message. Otherwise a low gas limit could make a job fail.
            if (used > before / 2 && before < MODULE_GAS_MAX + MODULE_GAS_MAX / 32) revert GasShort(terms.gas);
            if (reason.length == 0 && used > MODULE_GAS_MAX - MODULE_GAS_MAX / 8) {
                reason = abi.encodeWithSelector(ModuleOutOfGas.selector, MODULE_GAS_MAX, "call process with more gas");
            }
            fail(slice(reason, 0, MODULE_REASON_BYTES_MAX), terms);
        }
    }

    /// Record a message as processed, and return its security module. Modules read this record while they verify.
    function markProcessed(bytes calldata message, address relayer) private returns (address module) {
        (uint32 origin, bytes32 sender, address recipient) = partiesOf(message);
        module = recipientIsm(recipient);
        bytes32 id = keccak256(message);
        processed[id] = Processed(relayer, uint48(block.number));
        emit Process(origin, sender, recipient);
        emit ProcessId(id);
    }

    function requireVerified(address module, bytes memory metadata, bytes calldata message) private {
        if (!IHyperlaneModule(module).verify(metadata, message)) revert("Mailbox: ISM verification failed");
    }

    function partiesOf(bytes calldata message) private pure returns (uint32 origin, bytes32 sender, address recipient) {
        return (uint32(field(message, ORIGIN_AT, 4)), bytes32(field(message, SENDER_AT, 32)), accountAt(message, RECIPIENT_AT));
    }
}
