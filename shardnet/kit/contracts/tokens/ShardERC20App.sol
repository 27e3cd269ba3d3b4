// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {ShardApp} from "../ShardApp.sol";
import {IShardERC20CoinReceiver, IShardERC20Core, IShardERC20Receiver, IShardERC20Sender} from "./IShardERC20.sol";

/// Base contract for applications that receive or send a `ShardERC20`. It has no storage, and needs no OpenZeppelin.
/// In every hook, `msg.sender` is a token that `trustsToken` has accepted.
abstract contract ShardERC20App is ShardApp, IShardERC20Receiver, IShardERC20CoinReceiver, IShardERC20Sender {
    /// The receiver takes no coins with its tokens, because it does not override `onTokensAndCoins`.
    error CoinsRefused(address receiver);
    error UntrustedToken(address caller);

    /// Return whether `caller` is one of this application's tokens. Any other caller could invent amounts.
    function trustsToken(address caller) internal view virtual returns (bool);

    /// Handle `amount` tokens that `sender` on `shard` has sent with `sendAndCall`. Revert to send them back, as the default does.
    function onTokens(uint32 /* shard */, address /* sender */, uint256 amount, bytes calldata /* data */) internal virtual {
        // No amount is zero. Without the condition, the compiler warns of unreachable code.
        if (amount != 0) revert IShardERC20Core.TokensRefused(address(this));
    }

    /// Handle `amount` tokens and `coins` wei from `sendAndCallWithCoins`, in place of `onTokens`. Pay for a reply with these coins.
    /// Revert to send both back, as the default does.
    function onTokensAndCoins(uint32 /* shard */, address /* sender */, uint256 /* amount */, uint256 coins, bytes calldata /* data */)
        internal virtual
    {
        // The token calls this hook only with coins.
        if (coins != 0) revert CoinsRefused(address(this));
    }

    /// Handle the outcome of a transfer that this contract sent with `noticeGas`. If it has not `arrived`, the tokens are back.
    /// `reason` is the revert data, if it is known. If this reverts, the transfer stays unsettled until somebody calls `settle`.
    function onSettled(bytes32 id, bool arrived, uint256 amount, bytes calldata reason) internal virtual {}

    /// Authenticate the token, and pass its call to `onTokens`.
    function onTokensReceived(uint32 shard, address sender, uint256 amount, bytes calldata data) external returns (bytes4) {
        if (!trustsToken(msg.sender)) revert UntrustedToken(msg.sender);
        onTokens(shard, sender, amount, data);
        return IShardERC20Receiver.onTokensReceived.selector;
    }

    /// Authenticate the token, and pass its call to `onTokensAndCoins`.
    function onTokensAndCoinsReceived(uint32 shard, address sender, uint256 amount, bytes calldata data) external payable returns (bytes4) {
        if (!trustsToken(msg.sender)) revert UntrustedToken(msg.sender);
        onTokensAndCoins(shard, sender, amount, msg.value, data);
        return IShardERC20CoinReceiver.onTokensAndCoinsReceived.selector;
    }

    /// Authenticate the token, and pass its notice to `onSettled`.
    function onTokensSettled(bytes32 id, bool arrived, uint256 amount, bytes calldata reason) external {
        if (!trustsToken(msg.sender)) revert UntrustedToken(msg.sender);
        onSettled(id, arrived, amount, reason);
    }

    /// Also refuse the token, which is the caller in every hook, and would keep a refund for ever.
    function refundAddress() internal view virtual override returns (address) {
        if (trustsToken(msg.sender)) revert NoRefundAddress(msg.sender);
        return super.refundAddress();
    }
}
