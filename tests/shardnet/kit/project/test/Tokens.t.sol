// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {IShardNft} from "shardnet-kit/contracts/IShardNft.sol";
import {IShardToken} from "shardnet-kit/contracts/IShardToken.sol";
import {Cheats} from "shardnet-kit/contracts/testing/Cheats.sol";
import {Delivery, ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {Payer} from "../src/Payer.sol";

interface Burnable {
    function crosschainBurn(address holder, uint256 amount) external;
}

interface CallCheats {
    function expectCall(address callee, bytes calldata data, uint64 count) external;
    function expectCall(address callee, uint256 value, bytes calldata data) external;
    function mockCall(address callee, bytes calldata data, bytes calldata output) external;
    function mockCallRevert(address callee, bytes calldata data, bytes calldata output) external;
    function mockFunction(address callee, address target, bytes calldata data) external;
}

contract TokensTest is ShardTest {
    address constant BOB = address(0xb0b);
    CallCheats constant calls = CallCheats(address(cheats));
    bytes4 constant BURN = bytes4(keccak256("crosschainBurn(address,uint256)"));
    Payer payer;

    function setUp() external {
        startShards(3);
        payer = Payer(deployEverywhere(type(Payer).creationCode));
    }

    function test_aContractSendsTheToken() external {
        IShardToken token = deployToken("Gold", "GLD", 1000, address(payer));
        payer.pay{value: 1 ether}(token, 1, BOB, 300);
        require(address(payer).balance > 0.99 ether && address(token).balance == 0, "the excess did not return");
        Delivery[] memory deliveries = relay();
        require(deliveries.length == 2 && deliveries[0].success && deliveries[1].success, "a delivery failed");
        require(token.balanceOf(address(payer)) == 700, "wrong balance on shard 0");
        selectShard(1);
        require(token.balanceOf(BOB) == 300 && token.totalSupply() == 300, "wrong balance on shard 1");
    }

    /// forge-std's `deal` sets the balance alone, or with `adjust` the supply too.
    function test_dealtTokensCrossOrTheErrorNamesTheSupply() external {
        IShardToken token = deployToken("Gold", "GLD", 1, BOB); // less than is dealt
        selectShard(1);
        cheats.record();
        token.balanceOf(address(this));
        (bytes32[] memory reads,) = cheats.accesses(address(token));
        cheats.store(address(token), reads[0], bytes32(uint256(5)));
        try token.sendTo{value: 1 ether}(2, BOB, 5) {
            revert("sent more than the supply");
        } catch Error(string memory reason) {
            require(bytes32(bytes(reason)) == "the amount exceeds the token's s", reason);
        }
        cheats.store(address(token), bytes32(uint256(3)), bytes32(uint256(5)));
        token.sendTo{value: 1 ether}(2, BOB, 5);
        relay();
        selectShard(2);
        require(token.balanceOf(BOB) == 5, "the dealt tokens did not arrive");
    }

    function test_expectCallSeesEachBurnOnce() external {
        IShardToken token = deployToken("Gold", "GLD", 1000, address(this));
        calls.expectCall(address(token), abi.encodeWithSelector(BURN, this, 5), 2);
        calls.expectCall(address(token), 0, abi.encodeWithSelector(BURN, this, 7));
        token.sendTo{value: 1 ether}(1, BOB, 5);
        token.sendTo{value: 1 ether}(1, BOB, 5);
        token.sendTo{value: 1 ether}(1, BOB, 7);
        cheats.assertEq(token.totalSupply(), 983);
        cheats.expectRevert(bytes("only this contract"));
        Burnable(address(token)).crosschainBurn(address(this), 1);
    }

    function test_mockCallReplacesTheBurn() external {
        IShardToken token = deployToken("Gold", "GLD", 1000, address(this));
        calls.mockCall(address(token), abi.encodeWithSelector(BURN, this, 5), "");
        token.sendTo{value: 1 ether}(1, BOB, 5);
        cheats.assertEq(token.balanceOf(address(this)), 1000);
        cheats.assertEq(token.totalSupply(), 1000);
        calls.mockCallRevert(address(token), abi.encodeWithSelector(BURN, this, 7), "mocked");
        cheats.expectRevert(bytes("mocked"));
        token.sendTo{value: 1 ether}(1, BOB, 7);
    }

    /// Sending the whole supply earns a refund.
    function test_aBurnCostsTheGasOfTheTokensOwnCode() external {
        IShardToken token = deployToken("Gold", "GLD", 1000, address(this));
        Cheats.Gas[2] memory routed = [gasOfSending(token, 5), gasOfSending(token, 1000)];
        calls.mockFunction(address(token), address(token), bytes.concat(BURN));
        Cheats.Gas[2] memory own = [gasOfSending(token, 5), gasOfSending(token, 1000)];
        for (uint256 i; i < 2; i++) {
            cheats.assertEq(routed[i].gasTotalUsed, own[i].gasTotalUsed);
            cheats.assertEq(uint64(routed[i].gasRefunded), uint64(own[i].gasRefunded));
        }
    }

    function gasOfSending(IShardToken token, uint256 amount) private returns (Cheats.Gas memory gas) {
        uint256 snapshot = cheats.snapshotState();
        token.sendTo{value: 1 ether}(1, BOB, amount);
        gas = cheats.lastCallGas();
        cheats.revertToState(snapshot);
    }

    receive() external payable {}

    function test_aContractSendsAnNftFromTheSelectedShard() external {
        selectShard(2);
        IShardNft nft = deployNft("Stones", "STN", address(this));
        uint256 stone = nft.mint(address(payer), "ipfs://stone");
        payer.give{value: 1 ether}(nft, 0, BOB, stone);
        relay();
        selectShard(0);
        require(nft.ownerOf(stone) == BOB && nft.homeShard() == 2, "the NFT did not arrive");
    }
}
