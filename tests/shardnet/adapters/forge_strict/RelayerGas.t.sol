// SPDX-License-Identifier: MIT
pragma solidity ^0.8.22;

import {console} from "shardnet-kit/contracts/console.sol";
import {RelayerGasTest, cheats} from "shardnet-kit/contracts/testing/RelayerGasTest.sol";

interface IMailbox {
    function idOf(uint32 shard) external view returns (uint32);
    function defaultHook() external view returns (address);
    function dispatch(uint32 destination, bytes32 recipient, bytes calldata body) external payable returns (bytes32);
}

/// Uses as much gas as the message's body says.
contract Burner {
    function handle(uint32, bytes32, bytes calldata body) external payable {
        uint256 start = gasleft();
        while (start - gasleft() < uint256(bytes32(body))) {}
    }
}

/// Each message pays for the default of 50,000 gas. Two tests must fail, as test_forge_strict.py lists.
contract GasTest is RelayerGasTest {
    function setUp() external {
        startShards(2);
    }

    function deliver(address mailbox, uint256 gas) private {
        bytes32 recipient = bytes32(uint256(uint160(deployEverywhere(type(Burner).creationCode))));
        IMailbox(mailbox).dispatch{value: 200_000 gwei}(IMailbox(mailbox).idOf(1), recipient, abi.encode(gas));
        cheats.assertEq(relay().length, 1);
    }

    function test_belowTheLimit() external {
        console.log(deployRelayerGasMailbox());
        deliver(deployRelayerGasMailbox(), 245_000);
    }

    function test_aboveTheLimit() external {
        deliver(deployRelayerGasMailbox(), 250_001);
    }

    function test_withoutTheOption() external {
        deliver(deployAdapter("hyperlane"), 245_000);
    }

    function test_hardCoded() external {
        uint32[] memory ids = new uint32[](2);
        ids[0] = 10;
        ids[1] = 8453;
        address mailbox = address(0xb0c5b0c5);
        deployRelayerGasMailbox(mailbox, ids);
        cheats.assertEq(IMailbox(mailbox).idOf(1), 8453);
        cheats.assertEq(adapterContract(mailbox, "gas_paymaster"), IMailbox(mailbox).defaultHook());
        deliver(mailbox, 245_000);
    }
}
