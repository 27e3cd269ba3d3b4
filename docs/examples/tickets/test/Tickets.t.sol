// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {Delivery, ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {Tickets} from "../src/Tickets.sol";

contract TicketsTest is ShardTest {
    address constant BUYER = address(0xb0b);
    Tickets tickets;

    function setUp() external {
        startShards(2);
        tickets = Tickets(deployEverywhere(type(Tickets).creationCode));
        cheats.deal(BUYER, 10 ether);
        cheats.startPrank(BUYER, BUYER);
    }

    function test_buysOnOneShardAndHoldsOnTheOther() external {
        bytes32 id = tickets.buy{value: 2.1 ether}(2);
        relay();
        cheats.assertTrue(tickets.orders(id) == Tickets.State.Done);
        cheats.assertEq(tickets.ticketsOf(BUYER), 0);
        selectShard(1);
        cheats.assertEq(tickets.ticketsOf(BUYER), 2);
    }

    function test_refundsAnOrderThatIsSoldOut() external {
        tickets.buy{value: 2.1 ether}(2);
        bytes32 id = tickets.buy{value: 2.1 ether}(2);
        Delivery[] memory deliveries = relay();
        cheats.assertEq(deliveries[1].output, abi.encodeWithSelector(Tickets.SoldOut.selector, 2, 1));
        cheats.assertTrue(tickets.orders(id) == Tickets.State.Refused);
        cheats.assertApproxEqAbs(BUYER.balance, 8 ether, 0.01 ether);
    }

    function test_paysForAReturnedTicket() external {
        tickets.buy{value: 1.1 ether}(1);
        tickets.giveBack{value: 0.1 ether}(1);
        relay();
        cheats.assertApproxEqAbs(BUYER.balance, 10 ether, 0.01 ether);
    }
}
