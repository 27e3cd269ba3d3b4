// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ILayerZeroEndpointV2, MessagingParams} from "@layerzerolabs/lz-evm-protocol-v2/contracts/interfaces/ILayerZeroEndpointV2.sol";
// Wildcard imports compile only if equal names mean the same declaration.
import "shardnet-kit/contracts/IShardToken.sol";
import "shardnet-kit/contracts/adapters/IAdapter.sol";
import "shardnet-kit/contracts/console.sol";
import "shardnet-kit/contracts/testing/ShardTest.sol";
import "shardnet-kit/contracts/testing/StrictAdapterTest.sol";

interface ISender {
    function defaultIsm() external view returns (address);
    function quoteDispatch(uint32 destination, bytes32 recipient, bytes calldata body) external view returns (uint256);
    function dispatch(uint32 destination, bytes32 recipient, bytes calldata body) external payable returns (bytes32);
    function sendMessage(bytes calldata recipient, bytes calldata payload, bytes[] calldata attributes) external payable returns (bytes32);
}

/// Counts the messages of all three standards. One of ERC-7786 needs 1,500,000 gas.
contract Receiver {
    struct Origin { uint32 srcEid; bytes32 sender; uint64 nonce; }

    uint256 public count;

    function allowInitializePath(Origin calldata) external pure returns (bool) { return true; }
    function lzReceive(Origin calldata, bytes32, bytes calldata, address, bytes calldata) external payable { count++; }
    function handle(uint32, bytes32, bytes calldata) external payable { count++; }

    function receiveMessage(bytes32, bytes calldata, bytes calldata) external payable returns (bytes4) {
        require(gasleft() > 1_500_000);
        count++;
        return msg.sig;
    }
}

/// Each test named `test_misuse_` must fail, as test_forge_strict.py lists.
contract StrictTest is StrictAdapterTest {
    address constant HARD_CODED = 0x1a44076050125825900e736c501f859c50fE728c;
    address constant LIBRARY = address(0x11b11b);
    address constant BOB = address(0xb0b0b0);
    Receiver receiver;
    bytes32 recipient;

    function setUp() external {
        startShards(2);
        receiver = Receiver(deployEverywhere(type(Receiver).creationCode));
        recipient = bytes32(uint256(uint160(address(receiver))));
    }

    function ids(uint32 first, uint32 second) private pure returns (uint32[] memory list) {
        list = new uint32[](2);
        list[0] = first;
        list[1] = second;
    }

    function assertReceivedOn(uint32 shard) private {
        selectShard(shard);
        cheats.assertEq(receiver.count(), 1);
    }

    function test_layerZeroWithAHardCodedLibraryAndADrop() external {
        ILayerZeroEndpointV2 endpoint = ILayerZeroEndpointV2(deployAdapter("layerzero", HARD_CODED, ids(30_101, 30_110)));
        for (uint256 i; i < 2; i++) placeAdapterContract(HARD_CODED, "send_library", LIBRARY);
        cheats.assertEq(endpoint.defaultSendLibrary(30_110), adapterContract(HARD_CODED, "send_library"));
        selectShard(1);
        endpoint.setSendLibrary(address(this), 30_101, LIBRARY);
        bytes memory options = abi.encodePacked(hex"0003_01001101", uint128(200_000), hex"01003102", uint128(7), uint256(uint160(BOB)));
        MessagingParams memory params = MessagingParams(30_101, recipient, "a", options, false);
        endpoint.send{value: endpoint.quote(params, address(this)).nativeFee}(params, BOB);
        cheats.assertEq(relay().length, 2);
        assertReceivedOn(0);
        cheats.assertEq(BOB.balance, 7);
    }

    function test_hyperlaneWantsItsFeeAndHoldsJobs() external {
        ISender mailbox = ISender(deployAdapter("hyperlane", ids(1, 10)));
        cheats.assertEq(mailbox.defaultIsm(), adapterContract(address(mailbox), "security_module"));
        cheats.expectRevert();
        mailbox.dispatch(10, recipient, "a");
        holdJobs();
        mailbox.dispatch{value: mailbox.quoteDispatch(10, recipient, "a")}(10, recipient, "a");
        cheats.assertEq(relay().length, 0);
        runJob(pendingJobs()[0]);
        assertReceivedOn(1);
    }

    function test_erc7786GivesTheChosenGas() external {
        address gateway = deployAdapter("erc7786", HARD_CODED);
        bytes memory to = abi.encodePacked(hex"00010000_03", uint24(idOf(gateway, 1)), hex"14", receiver);
        allowFailedJobs(true);
        ISender(gateway).sendMessage(to, "a", new bytes[](0));
        cheats.assertFalse(relay()[0].success);
        setJobGas(gateway, 2_000_000);
        ISender(gateway).sendMessage(to, "b", new bytes[](0));
        cheats.assertTrue(relay()[0].success);
        assertReceivedOn(1);
    }

    function testFuzz_aFailedMessageArrivesAfterResendJob(uint8 standard, bool isSkip) external {
        if (standard % 3 == 0) {
            ILayerZeroEndpointV2 endpoint = ILayerZeroEndpointV2(deployAdapter("layerzero", ids(30_101, 30_110)));
            MessagingParams memory params = MessagingParams(30_110, recipient, "a", abi.encodePacked(hex"0003_01001101", uint128(200_000)), false);
            endpoint.send{value: endpoint.quote(params, address(this)).nativeFee}(params, BOB);
        } else if (standard % 3 == 1) {
            ISender mailbox = ISender(deployAdapter("hyperlane", ids(1, 10)));
            mailbox.dispatch{value: mailbox.quoteDispatch(10, recipient, "a")}(10, recipient, "a");
        } else {
            address gateway = deployAdapter("erc7786");
            setJobGas(gateway, 2_000_000);
            ISender(gateway).sendMessage(abi.encodePacked(hex"00010000_03", uint24(735_701), hex"14", receiver), "a", new bytes[](0));
        }
        Delivery memory lost = failMessage(isSkip ? MessageFailure.Skip : MessageFailure.OutOfGas);
        cheats.assertTrue(lost.kind == MessageKind.Job && !lost.success && relay().length == 0);
        cheats.assertTrue(pendingJobs()[0].status == JobStatus.Undelivered);
        resendJob(pendingJobs()[0]);
        relay();
        assertReceivedOn(1);
    }

    function test_aBasicAdaptersCodeCostsTheTestNoGas() external {
        uint256 before = gasleft();
        deployBasicAdapter("layerzero", HARD_CODED);
        cheats.assertLt(before - gasleft(), 7000);
    }

    function test_theTokenHasTheTypeOfItsInterface() external {
        IShardToken token = deployToken("Pebble", "PBL", 5, BOB);
        cheats.assertEq(token.balanceOf(BOB), 5);
    }

    /// test_forge_strict.py compares the logged addresses and code with those of a network.
    function test_defaultAddresses() external {
        string[3] memory standards = ["layerzero", "hyperlane", "erc7786"];
        for (uint256 i; i < standards.length; i++) {
            address adapter = deployAdapter(standards[i]);
            cheats.assertEq(deployStrictAdapter(standards[i]), adapter);
            cheats.assertEq(IAdapter(adapter).pool(), 100 ether);
            console.log(adapter);
            console.logBytes32(adapter.codehash);
        }
        cheats.assertEq(block.chainid, 735_700);
    }

    function test_misuse_unknownStandard() external { deployAdapter("ccip"); }
    function test_misuse_basicAdapter() external { deployAdapter("erc7786", deployBasicAdapter("erc7786")); }
    function test_misuse_strictAdapter() external { deployBasicAdapter("erc7786", deployAdapter("erc7786")); }
    function test_misuse_otherIds() external { deployAdapter("hyperlane", deployAdapter("hyperlane"), ids(1, 10)); }
    function test_misuse_zeroGas() external { setJobGas(deployAdapter("erc7786"), 0); }
    function test_misuse_tooMuchGas() external { setJobGas(deployAdapter("erc7786"), 10_000_001); }
    function test_misuse_gasOfMailbox() external { setJobGas(deployAdapter("hyperlane"), 1); }
    function test_misuse_unknownRole() external { adapterContract(deployAdapter("hyperlane"), "hook"); }
    function test_misuse_roleOfBasicAdapter() external { adapterContract(deployBasicAdapter("hyperlane"), "gas_paymaster"); }
    function test_misuse_reservedAddress() external { placeAdapterContract(deployAdapter("hyperlane"), "gas_paymaster", address(1)); }

    function test_misuse_twoRoles() external {
        address mailbox = deployAdapter("hyperlane");
        placeAdapterContract(mailbox, "gas_paymaster", LIBRARY);
        placeAdapterContract(mailbox, "security_module", LIBRARY);
    }
}
