// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {INBOX} from "../IInbox.sol";
import {MOVER} from "../IMover.sol";
import {OUTBOX} from "../IOutbox.sol";
import {ShardApp} from "../ShardApp.sol";
import {IShardERC20CoinReceiver, IShardERC20Core, IShardERC20Receiver, IShardERC20Sender} from "./IShardERC20.sol";

/// Moves an ERC-20 between shards, by burning here and minting in its twin. `ShardERC20` joins it to OpenZeppelin's ERC-20.
/// For another implementation, inherit from this contract, and define `_burnDeparting` and `_mintArriving`.
///
/// `sendTo` has no callback and no record. Both twins keep a running total per owner, and `reclaim` compares them.
/// `sendAndCall` and `sendWithNotice` have a record, which their callback or `settle` ends. They do not count in the owner's totals.
/// The coins of `sendAndCallWithCoins` are the message's amount. The token never holds them, and the network refunds them after a failure.
abstract contract ShardERC20Core is ShardApp, IShardERC20Core {
    struct PackedTransfer { address sender; uint8 shard; bool wantsNotice; uint80 amount; }
    /// Most transfers write only one word. If the amount does not fit there, `packed.amount` is zero, and `largeAmount` holds it.
    struct TransferRecord { PackedTransfer packed; uint256 largeAmount; }
    /// `total` is the owner's `sentBy` when the request left.
    struct PendingReclaim { address owner; uint32 shard; bool isPending; uint256 total; }
    /// A twin from which tokens have arrived. One word both authenticates it and counts them, which saves the calls of Inbox.
    struct KnownTwin { uint32 shard; uint224 total; }

    /// The twin's response to a transfer with a record. Success alone proves nothing, because a call to an address without code succeeds.
    bytes32 private constant TOKENS_ARRIVED = keccak256("shardnet.arrived");
    uint64 private constant TOTAL_QUERY_GAS = 60_000;
    /// A `reclaim` has no `settle`. So its callback must succeed even if a transfer failed because `_mintGas` is too low.
    uint64 private constant RECLAIM_GAS_MIN = 750_000;

    mapping(uint32 shard => uint256) public sent;
    mapping(uint32 shard => uint256) public returned;
    mapping(uint32 shard => mapping(address owner => uint256)) public sentBy;
    mapping(uint32 shard => mapping(address owner => uint256)) public arrivedFrom;
    mapping(uint32 shard => mapping(address owner => uint256)) public returnedTo;
    mapping(bytes32 id => TransferRecord) private records;
    mapping(bytes32 id => PendingReclaim) private pendingReclaims;
    mapping(address twinAlias => KnownTwin) private knownTwins;

    /// Destroy exactly `amount` tokens of `from`, or revert.
    function _burnDeparting(address from, uint256 amount) internal virtual;

    /// Create exactly `amount` tokens for `to`, or revert. They have arrived from another shard, or have come back.
    function _mintArriving(address to, uint256 amount) internal virtual;

    /// Return the gas of a delivery or callback that mints. Raise it if your token writes more than `ERC20Votes` does.
    function _mintGas() internal view virtual returns (uint64) {
        return 250_000;
    }

    /// Handle the outcome of a `callShardWithCallback` of your own. This replaces `onResult`, which the token needs itself.
    function _onOtherResult(bytes32 id, bool success, bytes calldata data) internal virtual {}

    function sendTo(uint32 shard, address to, uint256 amount) external payable returns (bytes32 id) {
        _requireTrueTwins();
        _requireRefundable(msg.sender);
        _depart(shard, to, amount);
        // No foreign code may run between this line and the send. A `reclaim` from there would overtake the transfer that it counts.
        unchecked { sentBy[shard][msg.sender] += amount; }
        bytes memory message = abi.encodeCall(this.receiveTransfer, (msg.sender, to, amount));
        id = OUTBOX.send{value: msg.value}(shard, address(this), 0, _mintGas(), msg.sender, message);
        emit SentTo(id, shard, msg.sender, to, amount);
    }

    function reclaim(uint32 shard, address owner) external payable returns (bytes32 id) {
        bytes memory message = abi.encodeCall(this.arrivedFrom, (thisShard(), owner));
        id = _callTwin(shard, message, 0, TOTAL_QUERY_GAS, _reclaimGas(), msg.sender);
        pendingReclaims[id] = PendingReclaim(owner, shard, true, sentBy[shard][owner]);
    }

    function sendAndCall(uint32 shard, address to, uint256 amount, bytes memory data, uint64 callGas, uint64 noticeGas, address refundTo)
        external payable returns (bytes32 id)
    {
        return sendAndCallWithCoins(shard, to, amount, 0, data, callGas, noticeGas, refundTo);
    }

    function sendAndCallWithCoins(
        uint32 shard, address to, uint256 amount, uint256 coins, bytes memory data, uint64 callGas, uint64 noticeGas, address refundTo
    ) public payable returns (bytes32 id) {
        _depart(shard, to, amount);
        data = abi.encodeCall(this.receiveAndCall, (msg.sender, to, amount, data));
        id = _callTwin(shard, data, coins, _mintGas() + callGas, _mintGas() + noticeGas, refundTo);
        _recordTransfer(id, shard, to, amount, noticeGas);
    }

    function sendWithNotice(uint32 shard, address to, uint256 amount, uint64 noticeGas, address refundTo)
        external payable returns (bytes32 id)
    {
        _depart(shard, to, amount);
        id = _callTwin(shard, abi.encodeCall(this.receiveAndConfirm, (to, amount)), 0, _mintGas(), _mintGas() + noticeGas, refundTo);
        _recordTransfer(id, shard, to, amount, noticeGas);
    }

    function settle(bytes32 id) external {
        _endTransfer(id, _lateOutcome(id), "");
    }

    function settleWithoutNotice(bytes32 id) external {
        bool hasArrived = _lateOutcome(id);
        address sender = records[id].packed.sender;
        // A contract that has moved can neither take the notice nor call this function. Mover's `follow` forwards its tokens.
        if (msg.sender != sender && (address(MOVER).code.length == 0 || MOVER.places(sender).home == 0)) revert NotSender(msg.sender);
        records[id].packed.wantsNotice = false;
        _endTransfer(id, hasArrived, "");
    }

    function quoteTo(uint32 shard) external view returns (uint256) {
        return OUTBOX.quote(shard, _mintGas());
    }

    function quoteReclaim(uint32 shard) external view returns (uint256) {
        return OUTBOX.quoteWithCallback(shard, TOTAL_QUERY_GAS, _reclaimGas());
    }

    function quoteCall(uint32 shard, uint64 callGas, uint64 noticeGas) external view returns (uint256) {
        return OUTBOX.quoteWithCallback(shard, _mintGas() + callGas, _mintGas() + noticeGas);
    }

    function unsettled(bytes32 id) public view returns (address sender, uint32 shard, bool wantsNotice, uint256 amount) {
        PackedTransfer storage packed = records[id].packed;
        amount = packed.amount;
        if (amount == 0) amount = records[id].largeAmount;
        return (packed.sender, packed.shard, packed.wantsNotice, amount);
    }

    function arrived(uint32 shard) external view returns (uint256) {
        return knownTwins[INBOX.aliasOf(shard, address(this))].total;
    }

    /// Deliver a `sendTo`. Only the twin can call this.
    function receiveTransfer(address sender, address to, uint256 amount) external {
        uint32 shard = _arrive(to, amount);
        arrivedFrom[shard][sender] += amount;
    }

    /// Deliver a `sendWithNotice`. Only the twin can call this.
    function receiveAndConfirm(address to, uint256 amount) external returns (bytes32) {
        _arrive(to, amount);
        return TOKENS_ARRIVED;
    }

    /// Deliver a `sendAndCall` and its coins, and pass on the receiver's revert data. Only the twin can call this.
    function receiveAndCall(address sender, address to, uint256 amount, bytes calldata data) external payable returns (bytes32) {
        uint32 shard = _arrive(to, amount);
        // Coins have their own hook, so a receiver that does not expect them cannot keep them by accident.
        bytes4 hook = msg.value == 0
            ? IShardERC20Receiver.onTokensReceived.selector
            : IShardERC20CoinReceiver.onTokensAndCoinsReceived.selector;
        uint256 aliasBalance = msg.sender.balance;
        (bool success, bytes memory output) = to.call{value: msg.value}(abi.encodeWithSelector(hook, shard, sender, amount, data));
        if (!success && output.length != 0) {
            assembly ("memory-safe") { revert(add(output, 32), mload(output)) }
        }
        if (output.length != 32 || bytes32(output) != hook) revert TokensRefused(to);
        // In the hook, `tx.origin` is the twin's alias. Its coins would go to the twin, and stay there forever.
        if (msg.sender.balance > aliasBalance) revert HookPaidOrigin(to);
        return TOKENS_ARRIVED;
    }

    /// Refuse Mover. The totals are about this shard, so on another one they would let `reclaim` return tokens that have arrived.
    function mayMove(uint32, address) external pure returns (bool) {
        return false;
    }

    /// This is not virtual: an override that dropped a result would strand its tokens.
    function onResult(bytes32 id, bool success, bytes calldata data) internal override {
        if (records[id].packed.sender != address(0)) {
            if (success) _endTransfer(id, bytes32(data) == TOKENS_ARRIVED, "");
            else _endTransfer(id, false, data);
        } else if (pendingReclaims[id].isPending) {
            _endReclaim(id, success, data);
        } else {
            _onOtherResult(id, success, data);
        }
    }

    function _depart(uint32 shard, address to, uint256 amount) private {
        if (to == address(0)) revert ZeroReceiver();
        // With this bound, no total overflows before 2^96 transfers.
        if (amount == 0 || amount > type(uint128).max) revert AmountOutOfRange(amount);
        _burnDeparting(msg.sender, amount);
        unchecked { sent[shard] += amount; }
    }

    /// Mint the tokens of a message from the twin, and return its shard. Reject any other caller.
    function _arrive(address to, uint256 amount) private returns (uint32 shard) {
        KnownTwin storage twin = knownTwins[msg.sender];
        if (twin.total == 0) twin.shard = _twinShard();
        if (amount > type(uint128).max) revert AmountOutOfRange(amount);
        twin.total += uint128(amount);
        shard = twin.shard;
        _mintArriving(to, amount);
    }

    function _twinShard() private view onlyTwin returns (uint32 shard) {
        (shard,) = INBOX.messageSender();
    }

    function _callTwin(uint32 shard, bytes memory message, uint256 coins, uint64 gasLimit, uint64 callbackGas, address refundTo)
        private returns (bytes32)
    {
        _requireTrueTwins();
        _requireRefundable(refundTo);
        return OUTBOX.callWithCallback{value: msg.value}(shard, address(this), coins, gasLimit, callbackGas, refundTo, message);
    }

    function _reclaimGas() private view returns (uint64) {
        return _mintGas() > RECLAIM_GAS_MIN ? _mintGas() : RECLAIM_GAS_MIN;
    }

    /// Revert if a refund to `account` would be lost. During a delivery, `tx.origin` is an alias or Inbox.
    function _requireRefundable(address account) private view {
        if (account == address(0) || account == address(this) || (account == tx.origin && INBOX.isDelivering())) {
            revert NoRefundAddress(account);
        }
    }

    function _recordTransfer(bytes32 id, uint32 shard, address to, uint256 amount, uint64 noticeGas) private {
        bool isLarge = amount > type(uint80).max;
        if (isLarge) records[id].largeAmount = amount;
        // Outbox has accepted the shard, and it has only 64 channels.
        records[id].packed = PackedTransfer(msg.sender, uint8(shard), noticeGas != 0, isLarge ? 0 : uint80(amount));
        emit SentTo(id, shard, msg.sender, to, amount);
    }

    /// Return whether a transfer whose callback failed has arrived. An arrival has only one possible result, so its hash tells.
    function _lateOutcome(bytes32 id) private view returns (bool) {
        if (records[id].packed.sender == address(0)) revert UnknownTransfer(id);
        bytes32 result = OUTBOX.failedCallback(id);
        if (result == 0) revert CallbackPending(id);
        return result == keccak256(abi.encodePacked(id, true, TOKENS_ARRIVED));
    }

    /// End a transfer. A failed notice reverts all of this, so nobody can suppress it by choosing the gas.
    function _endTransfer(bytes32 id, bool hasArrived, bytes memory reason) private {
        (address sender, uint32 shard, bool wantsNotice, uint256 amount) = unsettled(id);
        delete records[id].packed;
        if (amount > type(uint80).max) delete records[id].largeAmount;
        if (!hasArrived) _restore(shard, sender, amount);
        emit Settled(id, hasArrived);
        if (wantsNotice && sender.code.length != 0) IShardERC20Sender(sender).onTokensSettled(id, hasArrived, amount, reason);
    }

    /// Restore the owner's failed transfers. A channel delivers in order, so the twin's total covers exactly those before the request.
    function _endReclaim(bytes32 id, bool success, bytes calldata data) private {
        PendingReclaim memory ended = pendingReclaims[id];
        delete pendingReclaims[id];
        if (!success) return;
        // An empty response comes from a shard without the token, where nothing has arrived.
        uint256 failed = ended.total - (data.length == 0 ? 0 : abi.decode(data, (uint256)));
        uint256 missing = failed - returnedTo[ended.shard][ended.owner];
        returnedTo[ended.shard][ended.owner] = failed;
        if (missing != 0) _restore(ended.shard, ended.owner, missing);
        emit Reclaimed(id, ended.shard, ended.owner, missing);
    }

    function _restore(uint32 shard, address owner, uint256 amount) private {
        returned[shard] += amount;
        _mintArriving(owner, amount);
    }
}
