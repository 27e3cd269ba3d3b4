// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

/// Records whether this address can hold only this contract on every shard. `ShardApp` and `TwinGuard` inherit from it. It has no storage.
///
/// With CREATE, an address follows from the creator and a nonce, whatever the code. The deterministic deployer's addresses commit to the
/// creation code and its arguments. Anybody can run your constructor on another shard, so let it depend only on its arguments and the
/// shard, and never on `tx.origin`.
abstract contract TrueTwins {
    /// The hash of the deterministic deployer's address, 0x4e59b44847b379578588920cA78FbF26c0B4956C.
    /// With the address itself in the code, `shardnet deploy` would not notice a constructor that stores `msg.sender`.
    bytes32 private constant DEPLOYER_HASH = 0x491ded984cd17b1afee6ccb6ef366c53dd79f50b592816adc12e9302a9f2b36c;

    /// @dev An address and not a flag, because proxies and clones run this code at addresses of their own.
    /// @custom:oz-upgrades-unsafe-allow state-variable-immutable state-variable-assignment
    address private immutable twinAddress = _isTwinCreator(msg.sender) ? address(this) : address(0);

    /// Return whether `creator` can put only this creation code, with these arguments, at this address on any shard.
    /// Override this for a factory that uses CREATE2, or for the implementation behind a proxy. It runs before your constructor.
    /// The creator of a proxy or clone is unknown, so there it runs on every use, with the zero address.
    function _isTwinCreator(address creator) internal view virtual returns (bool) {
        return keccak256(abi.encodePacked(creator)) == DEPLOYER_HASH;
    }

    /// Revert if another shard could have a different contract at this address.
    function _requireTrueTwins() internal view {
        // This is a text, because tools show it without an ABI.
        require(address(this) == twinAddress || _isTwinCreator(address(0)), "no true twins: use the deterministic deployer");
    }
}
