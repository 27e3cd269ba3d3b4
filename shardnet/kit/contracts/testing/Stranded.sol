// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {Genesis} from "./Genesis.sol";

/// Detects that a constructor has left ownership, the admin role or tokens with the deterministic deployer, its `msg.sender`.
/// The relay owns forge's record of logs, so this calls the standard getters.
library Stranded {
    uint256 private constant GETTER_GAS = 100_000;
    /// An account without roles or tokens. It tells a getter from a fallback that returns the same to every call.
    address private constant NOBODY = address(uint160(uint256(keccak256("shardnet.nobody"))));

    /// Revert if the deployer owns the new contract `created`, administers it, or holds its tokens.
    function requireNothing(address created) internal view {
        bool isOwner = read(created, abi.encodeWithSignature("owner()")) == uint160(Genesis.DEPLOYER)
            && read(created, abi.encodeWithSignature("pendingOwner()")) == 0;
        require(
            !isOwner && holdings(created, Genesis.DEPLOYER) == holdings(created, NOBODY),
            "the constructor gives ownership, a role or tokens to the deployer contract, which is its msg.sender "
            "and which nobody controls: take your account as a constructor argument instead, "
            "or call deployEverywhere(code, salt, true) to allow the loss"
        );
    }

    /// Return a hash of the admin role and the balance of `account`.
    function holdings(address created, address account) private view returns (bytes32) {
        uint256 isAdmin = read(created, abi.encodeWithSignature("hasRole(bytes32,address)", bytes32(0), account));
        return keccak256(abi.encode(isAdmin, read(created, abi.encodeWithSignature("balanceOf(address)", account))));
    }

    /// Return the word that a getter returns, or 0 if the contract lacks it.
    function read(address created, bytes memory data) private view returns (uint256) {
        (bool success, bytes memory output) = created.staticcall{gas: GETTER_GAS}(data);
        return success && output.length == 32 ? abi.decode(output, (uint256)) : 0;
    }
}
