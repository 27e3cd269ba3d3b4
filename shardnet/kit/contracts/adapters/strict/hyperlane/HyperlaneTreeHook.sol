// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {IMailboxState} from "./Interfaces.sol";
import {StandardHook} from "./StandardHook.sol";

/// The required hook. It appends the id of each message to a Merkle tree, whose checkpoints an application's validators can sign.
contract HyperlaneTreeHook is StandardHook {
    uint8 public constant hookType = 3;
    uint256 private constant LEVELS = 32;

    struct Frontier {
        bytes32[LEVELS] branch;
        uint256 count;
    }

    /// For each level, the root of the latest complete subtree that is a left child.
    bytes32[LEVELS] private lefts;
    uint32 public count;

    event InsertedIntoTree(bytes32 messageId, uint32 index);

    function quoteDispatch(bytes calldata metadata, bytes calldata) external pure returns (uint256) {
        checkVariant(metadata);
        return 0;
    }

    function postDispatch(bytes calldata metadata, bytes calldata message) external payable {
        checkVariant(metadata);
        if (msg.value != 0) revert("MerkleTreeHook: no value expected");
        bytes32 subtree = keccak256(message);
        if (subtree != IMailboxState(adapter).latestDispatchedId()) revert("message not dispatching");
        uint32 index = count++;
        emit InsertedIntoTree(subtree, index);
        uint256 level;
        for (; isRightChild(index, level); level++) subtree = parent(lefts[level], subtree);
        lefts[level] = subtree;
    }

    /// Return the root, computed along the path of the first unused leaf. Unused leaves are zero.
    function root() public view returns (bytes32 node) {
        bytes32 unused;
        for (uint256 level; level < LEVELS; level++) {
            node = isRightChild(count, level) ? parent(lefts[level], node) : parent(node, unused);
            unused = parent(unused, unused);
        }
    }

    function latestCheckpoint() external view returns (bytes32, uint32 index) {
        return (root(), count - 1);
    }

    function tree() external view returns (Frontier memory) {
        return Frontier(lefts, count);
    }

    function mailbox() external view returns (address) {
        return adapter;
    }

    function localDomain() external view returns (uint32) {
        return IMailboxState(adapter).localDomain();
    }

    function hook() external pure returns (address) {}

    function interchainSecurityModule() external pure returns (address) {}

    function isRightChild(uint32 leaf, uint256 level) private pure returns (bool) {
        return (leaf >> level) % 2 == 1;
    }

    function parent(bytes32 left, bytes32 right) private pure returns (bytes32) {
        return keccak256(abi.encode(left, right));
    }
}
