// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {INBOX} from "./IInbox.sol";
import {ICrossShardCaller, OUTBOX} from "./IOutbox.sol";
import {TrueTwins} from "./TrueTwins.sol";

/// Base contract for applications that span shards. It has no storage and no constructor arguments. It needs protocol version 3.
///
/// Other shards trust this contract's messages as they trust the contract. So never let a user choose both `to` and `data`.
abstract contract ShardApp is ICrossShardCaller, TrueTwins {
    error NotInbox(address caller);
    /// The function accepts only direct calls from another shard.
    error NotRemoteCall(address caller);
    error NotTwin(uint32 shard, address sender);
    error NotTrusted(uint32 shard, address sender);
    /// The caller is an alias or Inbox, which would lose a refund. Override `refundAddress`.
    error NoRefundAddress(address caller);

    /// Accept only Inbox, which calls a contract only with the result of its own call, and only once.
    modifier onlyInbox() {
        if (msg.sender != address(INBOX)) revert NotInbox(msg.sender);
        _;
    }

    /// Accept only the twin: the contract at this address on another shard.
    /// Unless the deterministic deployer has created this contract, accept nobody, because a stranger could have this address there.
    modifier onlyTwin() {
        _requireTrueTwins();
        (uint32 shard, address sender) = remoteCaller();
        if (sender != address(this)) revert NotTwin(shard, sender);
        _;
    }

    /// Accept only the account `trusted` on the shard `trustedShard`. The same address on another shard may hold other code or state.
    modifier onlyRemote(uint32 trustedShard, address trusted) {
        requireRemote(trustedShard, trusted);
        _;
    }

    /// Authenticate a callback and pass it to `onResult`.
    function onCrossShardResult(bytes32 id, bool success, bytes calldata returnData) external onlyInbox {
        onResult(id, success, returnData);
    }

    /// Handle the outcome of `callShardWithCallback`. `data` is the callee's return or revert data, truncated to 1,024 bytes.
    /// The refund has already been paid. A callback that reverts or runs out of gas is not retried, so keep it simple.
    function onResult(bytes32 id, bool success, bytes calldata data) internal virtual {}

    /// Return the number of the shard that runs this code.
    function thisShard() internal view returns (uint32) {
        return INBOX.thisShard();
    }

    /// Return the account on another shard that made this call. Revert for a local caller, even during a delivery.
    /// Coins that this contract pays to `msg.sender`, its alias, go back to the message's refund address.
    function remoteCaller() internal view returns (uint32 shard, address sender) {
        if (!isRemoteCall()) revert NotRemoteCall(msg.sender);
        return INBOX.messageSender();
    }

    /// Revert unless the caller is the account `trusted` on the shard `trustedShard`.
    function requireRemote(uint32 trustedShard, address trusted) private view {
        (uint32 shard, address sender) = remoteCaller();
        if (shard != trustedShard || sender != trusted) revert NotTrusted(shard, sender);
    }

    /// Return whether `msg.sender` is the alias of the account whose message is being delivered.
    function isRemoteCall() internal view returns (bool) {
        if (!INBOX.isDelivering()) return false;
        (uint32 shard, address sender) = INBOX.messageSender();
        return msg.sender == INBOX.aliasOf(shard, sender);
    }

    /// Return the account that gets unused fees, and the amount of a failed call. It is the caller, who normally paid them.
    /// Override this if the contract sends messages from a remote call or a callback. Pay for those with coins that the user has
    /// provided, because anybody could drain the contract's own balance.
    function refundAddress() internal view virtual returns (address) {
        if (msg.sender == address(INBOX) || isRemoteCall()) revert NoRefundAddress(msg.sender);
        return msg.sender;
    }

    /// Call a contract on another shard, and return the message's id. A call to this contract's own address needs true twins.
    /// At an address without code, a call with both an amount and data fails, and any other call succeeds.
    /// @param amount Wei for the callee.
    /// @param value Wei to spend: `amount` plus at least `OUTBOX.quote`. Pass `msg.value`, or a share of it for each of several calls.
    ///        After a success, a refund address without code gets the unused fee on the destination. All other refunds come back here.
    /// @param gasLimit Gas of the delivery, including the 21,000 and the data cost of any transaction.
    function callShard(uint32 shard, address to, bytes memory data, uint256 amount, uint256 value, uint64 gasLimit)
        internal returns (bytes32 id)
    {
        if (to == address(this)) _requireTrueTwins();
        return OUTBOX.send{value: value}(shard, to, amount, gasLimit, refundAddress(), data);
    }

    /// Call like `callShard`, and receive the outcome in `onResult`. All refunds come back to this shard.
    /// @param value Wei to spend: `amount` plus at least `OUTBOX.quoteWithCallback`.
    /// @param callbackGas Gas of the callback, of which its delivery uses 21,000.
    function callShardWithCallback(
        uint32 shard, address to, bytes memory data, uint256 amount, uint256 value, uint64 gasLimit, uint64 callbackGas
    ) internal returns (bytes32) {
        if (to == address(this)) _requireTrueTwins();
        return OUTBOX.callWithCallback{value: value}(shard, to, amount, gasLimit, callbackGas, refundAddress(), data);
    }
}
