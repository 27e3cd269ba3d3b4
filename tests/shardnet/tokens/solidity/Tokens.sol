// SPDX-License-Identifier: MIT
pragma solidity ^0.8.22;

import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";
import {IShardERC20} from "shardnet-kit/contracts/tokens/IShardERC20.sol";
import {ShardERC20} from "shardnet-kit/contracts/tokens/ShardERC20.sol";
import {ShardERC20App} from "shardnet-kit/contracts/tokens/ShardERC20App.sol";

/// A token that anybody can mint, with calls of its own.
contract Open is ShardERC20 {
    bool public reclaimsWhileBurning;
    bytes public otherResult;
    uint256 private wastedGas;

    constructor() ERC20("Open", "OPN") {}

    function mint(address to, uint256 amount) external {
        _mint(to, amount);
    }

    function reclaimWhileBurning() external payable {
        reclaimsWhileBurning = true;
    }

    function wasteGas(uint256 amount) external {
        wastedGas = amount;
    }

    function querySupply(uint32 shard) external payable {
        callShardWithCallback(shard, address(this), abi.encodeCall(this.totalSupply, ()), 0, msg.value, 100_000, 100_000);
    }

    function _onOtherResult(bytes32, bool, bytes calldata data) internal override {
        otherResult = data;
    }

    function _update(address from, address to, uint256 value) internal override {
        super._update(from, to, value);
        uint256 start = gasleft();
        while (start - gasleft() < wastedGas) {}
        if (reclaimsWhileBurning && to == address(0)) new Reclaimer{value: 0.01 ether}(from);
    }
}

contract Reclaimer {
    constructor(address owner) payable {
        IShardERC20(msg.sender).reclaim{value: msg.value}(1, owner);
    }
}

/// Receives and sends tokens, and records what it is told. The data of a call selects its response.
contract Peer is ShardERC20App {
    error Unwanted(uint256 amount);
    event Received(uint32 shard, address sender, uint256 amount, bytes data, uint256 balance);
    event Noticed(bytes32 id, bool arrived, uint256 amount, bytes reason, uint256 balance);

    IShardERC20 private immutable token;
    uint256 public accepted;
    /// The tokens of transfers without a notice so far, and of those whose notice said that they arrived.
    uint256 public pending;
    uint256 public delivered;
    bool public rejectsNotices;

    constructor(IShardERC20 token_) payable {
        token = token_;
    }

    function pay(uint32 shard, address to, uint256 amount, bytes memory data, uint64 noticeGas) external payable {
        pending += amount;
        if (data.length == 0) token.sendWithNotice{value: msg.value}(shard, to, amount, noticeGas, refundAddress());
        else token.sendAndCall{value: msg.value}(shard, to, amount, data, 100_000, noticeGas, refundAddress());
    }

    function rejectNotices(bool rejects) external {
        rejectsNotices = rejects;
    }

    function giveUp(bytes32 id) external {
        token.settleWithoutNotice(id);
    }

    function mayMove(uint32, address) external pure returns (bool) {
        return true;
    }

    function trustsToken(address caller) internal view override returns (bool) {
        return caller == address(token);
    }

    function onTokens(uint32 shard, address sender, uint256 amount, bytes calldata data) internal override {
        emit Received(shard, sender, amount, data, token.balanceOf(address(this)));
        bytes32 order = bytes32(data);
        if (order == "revert") revert Unwanted(amount);
        while (order == "loop") {}
        if (order == "forge") Open(address(token)).receiveTransfer(sender, sender, amount);
        if (order == "refund to caller") refundAddress();
        if (order == "refund to origin") token.sendWithNotice{value: 0.01 ether}(shard, sender, amount, 0, tx.origin);
        if (order == "bounce") token.sendTo{value: 0.01 ether}(shard, sender, amount);
        else accepted += amount;
    }

    function onSettled(bytes32 id, bool arrived, uint256 amount, bytes calldata reason) internal override {
        require(!rejectsNotices, "no notices");
        // A second settlement must find nothing.
        try token.settleWithoutNotice(id) {} catch {}
        emit Noticed(id, arrived, amount, reason, token.balanceOf(address(this)));
        pending -= amount;
        if (arrived) delivered += amount;
    }
}

/// Sends and accepts coins with its tokens. The data of a call selects its response.
contract CoinPeer is ShardERC20App {
    error Unwanted(uint256 amount);
    event Received(uint32 shard, address sender, uint256 amount, uint256 coins);
    event Noticed(bool arrived, uint256 tokenBalance, uint256 coinBalance);

    IShardERC20 private immutable token;

    constructor(IShardERC20 token_) {
        token = token_;
    }

    function pay(address to, uint256 amount, uint256 coins, bytes memory data) external payable {
        token.sendAndCallWithCoins{value: msg.value}(1, to, amount, coins, data, 100_000, 100_000, address(this));
    }

    function trustsToken(address caller) internal view override returns (bool) {
        return caller == address(token);
    }

    function onTokensAndCoins(uint32 shard, address sender, uint256 amount, uint256 coins, bytes calldata data) internal override {
        emit Received(shard, sender, amount, coins);
        bytes32 order = bytes32(data);
        if (order == "revert") revert Unwanted(amount);
        while (order == "loop") {}
        if (order == "reenter") Open(address(token)).receiveAndCall{value: coins}(sender, address(this), amount, "");
        if (order == "pay the token") payable(msg.sender).transfer(coins);
        if (order == "pay the origin") payable(tx.origin).transfer(coins);
        if (order == "give change") OUTBOX.transfer{value: coins}(shard, sender);
    }

    function onSettled(bytes32, bool arrived, uint256, bytes calldata) internal override {
        emit Noticed(arrived, token.balanceOf(address(this)), address(this).balance);
    }
}

/// Accepts every call with its coins, and returns the selector of the hook without coins.
contract CoinSponge {
    fallback(bytes calldata) external payable returns (bytes memory) {
        return abi.encode(ShardERC20App.onTokensReceived.selector);
    }
}

/// Leaves `onTokens` as it is.
contract OnlySender is ShardERC20App {
    function trustsToken(address) internal pure override returns (bool) {
        return true;
    }
}

/// Accepts every call, and returns a word.
contract Sponge {
    fallback(bytes calldata) external returns (bytes memory) {
        return abi.encode(true);
    }
}
