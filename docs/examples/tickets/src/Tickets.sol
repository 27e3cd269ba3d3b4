// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ShardApp} from "shardnet-kit/contracts/ShardApp.sol";

/// A ticket shop with one address on all shards. Shard 1 holds the seats, and the other shards take orders.
contract Tickets is ShardApp {
    uint32 constant SHOP = 1;
    uint256 public constant PRICE = 1 ether;
    uint256 public constant SEATS = 3;

    enum State { None, Pending, Done, Refused }

    uint256 public sold;
    mapping(address => uint256) public ticketsOf;
    mapping(bytes32 => State) public orders;

    event Ordered(bytes32 indexed id, address indexed buyer, uint256 count);
    event Sold(address indexed buyer, uint256 count);
    event Completed(bytes32 indexed id, bool success, bytes data);

    error SoldOut(uint256 wanted, uint256 left);

    /// Order tickets. Attach their price and a fee. The unused fee comes back, and so does the price if the order fails.
    function buy(uint256 count) external payable returns (bytes32) {
        return order(count, count * PRICE, abi.encodeCall(this.sell, (msg.sender, count)));
    }

    /// Return tickets for their price. Attach a fee.
    function giveBack(uint256 count) external payable returns (bytes32) {
        // A contract with a buyer's address on another shard could belong to somebody else.
        require(msg.sender == tx.origin, "contracts cannot return tickets");
        return order(count, 0, abi.encodeCall(this.takeBack, (msg.sender, count)));
    }

    function sell(address buyer, uint256 count) external payable onlyTwin returns (uint256) {
        if (count > SEATS - sold) revert SoldOut(count, SEATS - sold);
        ticketsOf[buyer] += count;
        emit Sold(buyer, count);
        return sold += count;
    }

    function takeBack(address buyer, uint256 count) external onlyTwin {
        ticketsOf[buyer] -= count;
        sold -= count;
        payable(msg.sender).transfer(count * PRICE); // Coins paid to the alias go back to the buyer.
    }

    function order(uint256 count, uint256 price, bytes memory data) private returns (bytes32 id) {
        id = callShardWithCallback(SHOP, address(this), data, price, msg.value, 200_000, 100_000);
        orders[id] = State.Pending;
        emit Ordered(id, msg.sender, count);
    }

    function onResult(bytes32 id, bool success, bytes calldata data) internal override {
        orders[id] = success ? State.Done : State.Refused;
        emit Completed(id, success, data);
    }
}
