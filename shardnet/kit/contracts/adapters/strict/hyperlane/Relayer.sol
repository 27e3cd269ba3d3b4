// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {Adapter} from "../../Adapter.sol";
import {AGGREGATION_MODULE, IHyperlaneModule, MODULE_WITHOUT_METADATA, ROUTING_MODULE} from "./Interfaces.sol";

/// Builds the metadata for a security module, which Hyperlane's relayer does off the chain. It has no validator's key.
abstract contract Relayer is Adapter {
    uint256 private constant NESTED_MODULES_MAX = 16;
    /// Limits the loss if a module lacks a getter, and its fallback function fails in a static call.
    uint256 private constant GETTER_GAS = 50_000;
    /// One bit for each type of module that checks validators' signatures.
    uint256 private constant MULTISIG_TYPES = 1 << 3 | 1 << 4 | 1 << 5 | 1 << 9 | 1 << 10;

    /// A job's reason: the module needs validators' signatures.
    error SignaturesNeeded(address module, string remedy);
    /// A job's reason: the module needs other data from outside the chain, or has no `moduleType`.
    error UnsupportedModuleType(address module, uint256 moduleType, string remedy);
    /// A job's reason: the module accepts messages only from another account.
    error RelayerNotTrusted(address trustedRelayer, string remedy);
    error ModulesTooDeep(uint256 limit, string remedy);
    /// The result of `tryModule` if the module accepts. It never leaves the mailbox.
    error TrialPassed();

    /// Return the metadata for `module`, or revert with the reason why there is none. Only the mailbox calls this.
    function metadataFor(address module, bytes calldata message, address relayer, uint256 depth) public returns (bytes memory) {
        requireSelf();
        if (depth == NESTED_MODULES_MAX) revert ModulesTooDeep(depth, "check the routes for a cycle");
        if (module.code.length == 0) revert NoCode(module);
        uint256 kind = optionalWord(module, IHyperlaneModule.moduleType.selector);
        if (kind == ROUTING_MODULE) return metadataFor(IHyperlaneModule(module).route(message), message, relayer, depth + 1);
        if (kind == AGGREGATION_MODULE) return aggregate(module, message, relayer, depth + 1);
        if ((MULTISIG_TYPES >> kind) & 1 == 1) revert SignaturesNeeded(module, "call process with them, or use the default module");
        if (kind != MODULE_WITHOUT_METADATA) revert UnsupportedModuleType(module, kind, "call process, or return type 6 for empty metadata");
        address trusted = address(uint160(optionalWord(module, IHyperlaneModule.trustedRelayer.selector)));
        if (trusted != address(0) && trusted != relayer && !accepts(module, "", message)) {
            revert RelayerNotTrusted(trusted, "run the job from that account");
        }
        return "";
    }

    /// Call a module, and always revert, because a module may change state. Only the mailbox calls this.
    function tryModule(address module, bytes calldata metadata, bytes calldata message) external {
        requireSelf();
        if (IHyperlaneModule(module).verify(metadata, message)) revert TrialPassed();
        revert();
    }

    function requireSelf() internal view {
        if (msg.sender != address(this)) revert NotSelf(msg.sender);
    }

    /// Return metadata for exactly as many members as the threshold. The first that accept the message are chosen.
    function aggregate(address module, bytes calldata message, address relayer, uint256 depth) private returns (bytes memory) {
        (address[] memory members, uint256 missing) = IHyperlaneModule(module).modulesAndThreshold(message);
        // The metadata starts with the range of each member's part, as two offsets of 4 bytes. Both are zero if it is left out.
        bytes memory ranges;
        bytes memory parts;
        bytes memory obstacle;
        for (uint256 i; i < members.length; i++) {
            uint256 range;
            if (missing != 0) {
                try this.metadataFor(members[i], message, relayer, depth) returns (bytes memory part) {
                    // A member that must be chosen needs no trial: if it rejects the message, the job fails with its reason.
                    bool isForced = missing >= members.length - i && obstacle.length == 0;
                    if (isForced || accepts(members[i], part, message)) {
                        uint256 start = 8 * members.length + parts.length;
                        range = start << 32 | (start + part.length);
                        parts = bytes.concat(parts, part);
                        missing--;
                    }
                } catch (bytes memory reason) {
                    obstacle = reason;
                }
            }
            ranges = abi.encodePacked(ranges, uint64(range));
        }
        if (missing != 0 && obstacle.length != 0) {
            assembly ("memory-safe") { revert(add(obstacle, 32), mload(obstacle)) }
        }
        return bytes.concat(ranges, parts);
    }

    function accepts(address module, bytes memory metadata, bytes calldata message) private returns (bool) {
        (, bytes memory result) = address(this).call(abi.encodeCall(this.tryModule, (module, metadata, message)));
        return bytes4(result) == TrialPassed.selector;
    }

    /// Return the result of a getter, or zero if the module lacks it.
    function optionalWord(address module, bytes4 selector) private view returns (uint256) {
        (bool success, bytes memory output) = module.staticcall{gas: GETTER_GAS}(abi.encodePacked(selector));
        return success && output.length >= 32 ? uint256(bytes32(output)) : 0;
    }
}
