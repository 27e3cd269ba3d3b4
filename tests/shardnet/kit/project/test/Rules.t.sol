// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";
import {ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";

/// The options of `startShards`.
contract Rules is ShardTest {
    function test_aBlockSendsTheChosenNumberOfMessages() external {
        startShards(2, 4, 2);
        for (uint256 i; i < 3; i++) {
            (bool success,) = address(OUTBOX).call{value: 1}(abi.encodeCall(OUTBOX.transfer, (1, address(0xB0B))));
            require(success == (i < 2), "the block holds two messages");
        }
        require(relay()[1].gasUsed == 10_500, "the gas of a credit");
        require(uint64(uint256(cheats.load(address(OUTBOX), bytes32(uint256(1)))) >> 64) == 200_000, "fewer messages keep the bytes");
    }

    function test_moreMessagesGetMoreBytes() external {
        startShards(2, 3, 1000);
        require(uint128(uint256(cheats.load(address(OUTBOX), bytes32(uint256(1))))) == 1000 | (400_000 << 64), "the limits of a block");
    }

    function test_misuse_unknownRules() external {
        startShards(2, 2, 500);
    }

    function test_misuse_tooManyMessages() external {
        startShards(2, 4, 4097);
    }
}
