// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {MessagingFee, SendParam} from "@layerzerolabs/oft-evm/contracts/interfaces/IOFT.sol";
import {console} from "shardnet-kit/contracts/console.sol";
import {Delivery, IAdapter, PendingJob, cheats} from "shardnet-kit/contracts/testing/AdapterTest.sol";
import {Deposits, RateMirror} from "../src/Apps.sol";
import {Recorder} from "../src/Recorder.sol";
import {OmniToken} from "../src/Tokens.sol";
import {Support} from "./Support.sol";

interface ISender {
    function dispatch(uint32 destination, bytes32 recipient, bytes calldata body) external payable returns (bytes32);
    function sendMessage(bytes calldata recipient, bytes calldata payload, bytes[] calldata attributes) external payable returns (bytes32);
}

/// Applications of all standards, and the placing of adapters. Each test named `test_misuse_` must fail, as test_forge.py lists.
contract StandardsTest is Support {
    address constant HARD_CODED = 0x1a44076050125825900e736c501f859c50fE728c;

    function ids(uint32 first, uint32 second, uint32 third) private pure returns (uint32[] memory list) {
        list = new uint32[](3);
        list[0] = first;
        list[1] = second;
        list[2] = third;
    }

    /// Deploy an OApp of this contract on all shards, and make those of shards 0 and 1 peers.
    function wired(bytes memory creationCode) private returns (address app) {
        app = deployEverywhere(creationCode);
        selectShard(1);
        RateMirror(app).setPeer(idOf(endpoint, 0), padded(app));
        selectShard(0);
        RateMirror(app).setPeer(idOf(endpoint, 1), padded(app));
    }

    function test_oftWithCompose() external {
        OmniToken token = OmniToken(wired(bytes.concat(type(OmniToken).creationCode, abi.encode(endpoint, this))));
        Deposits deposits = Deposits(deployEverywhere(bytes.concat(type(Deposits).creationCode, abi.encode(endpoint, token))));
        bytes memory gas = bytes.concat(options(200_000, 0), composeOption(200_000));
        SendParam memory request = SendParam(idOf(endpoint, 1), padded(address(deposits)), 3 ether, 3 ether, gas, "deposit", "");
        MessagingFee memory fee = token.quoteSend(request, false);
        token.send{value: fee.nativeFee}(request, fee, BOB);
        Delivery[] memory jobs = relay();
        cheats.assertTrue(jobs.length == 2 && jobs[0].to == address(token) && jobs[1].to == address(deposits));
        cheats.assertEq(token.totalSupply(), 97 ether);
        selectShard(1);
        cheats.assertEq(deposits.credit(address(this)), 3 ether);
    }

    function test_anOldRateWinsInReverseOrderAtAHardCodedEndpoint() external {
        endpoint = deployBasicAdapter("layerzero", HARD_CODED, ids(30_101, 30_110, 30_184));
        RateMirror mirror = RateMirror(wired(bytes.concat(type(RateMirror).creationCode, abi.encode(HARD_CODED, this, false))));
        holdJobs();
        cheats.startPrank(address(this));
        for (uint256 rate = 1; rate <= 2; rate++) mirror.publish{value: 200_000 gwei}(30_110, rate, options(200_000, 0));
        relay();
        PendingJob[] memory jobs = pendingJobs();
        runJob(jobs[1]);
        runJob(jobs[0]);
        selectShard(1);
        cheats.assertEq(mirror.rate(), 1);
    }

    function test_aRetriedHyperlaneJobSendsAMessage() external {
        ISender mailbox = ISender(deployBasicAdapter("hyperlane", ids(1, 10, 8453)));
        allowFailedJobs(true);
        setMode(Recorder.Mode.Revert);
        mailbox.dispatch(10, padded(address(recorder)), "a");
        assertJob(relay(), abi.encodeWithSelector(Recorder.Refused.selector));
        selectShard(1);
        recorder.setMode(Recorder.Mode.CallBack, abi.encodeCall(ISender.dispatch, (8453, padded(address(recorder)), "reply")));
        cheats.assertTrue(runJob(pendingJobs()[0], 900_000).success);
        cheats.assertEq(relay()[0].destination, 2);
        cheats.assertEq(count("a"), 1);
    }

    function test_theDefaultMailboxRejectsAnUnpaidMessage() external {
        ISender mailbox = ISender(deployAdapter("hyperlane", ids(1, 10, 8453)));
        cheats.expectRevert(bytes("IGP: insufficient interchain gas payment"));
        mailbox.dispatch(10, padded(address(recorder)), "a");
    }

    function test_erc7786CarriesCoins() external {
        address gateway = deployBasicAdapter("erc7786");
        bytes memory to = abi.encodePacked(hex"00010000_03", uint24(idOf(gateway, 1)), hex"14", recorder);
        ISender(gateway).sendMessage{value: 5}(to, "a", new bytes[](0));
        assertJob(relay(), "");
        selectShard(1);
        cheats.assertEq(address(recorder).balance, 5);
    }

    /// test_forge.py compares the logged addresses with those of a network.
    function test_defaultAddresses() external {
        selectShard(2);
        string[3] memory standards = ["layerzero", "hyperlane", "erc7786"];
        for (uint256 i; i < standards.length; i++) {
            IAdapter adapter = IAdapter(deployBasicAdapter(standards[i]));
            console.log(standards[i], address(adapter));
            console.logBytes32(address(adapter).codehash);
            cheats.assertEq(adapter.pool(), 100 ether);
        }
        cheats.assertEq(block.chainid, 735_702);
    }

    function test_misuse_unknownStandard() external { deployBasicAdapter("ccip"); }
    function test_misuse_reservedAddress() external { deployBasicAdapter("layerzero", address(0)); }
    function test_misuse_otherStandard() external { deployBasicAdapter("hyperlane", endpoint); }
    function test_misuse_otherIds() external { deployBasicAdapter("layerzero", ids(4, 5, 6)); }
    function test_misuse_noIds() external { deployBasicAdapter("hyperlane", new uint32[](0)); }
    function test_misuse_equalIds() external { deployBasicAdapter("hyperlane", ids(4, 5, 4)); }
    function test_misuse_zeroId() external { deployBasicAdapter("hyperlane", ids(4, 0, 6)); }
    function test_misuse_chainIds() external { deployBasicAdapter("erc7786", ids(4, 5, 6)); }

    function test_misuse_usedAccount() external {
        selectShard(2);
        cheats.setNonce(BOB, 1);
        selectShard(0);
        deployBasicAdapter("hyperlane", BOB);
    }
}
