// SPDX-License-Identifier: MIT
pragma solidity ^0.8.22;

import {cheats} from "shardnet-kit/contracts/testing/Cheats.sol";
import {Cheating, CodePaths} from "shardnet-kit/contracts/testing/relay/CodePaths.sol";

contract Mixed {
    constructor() { cheats.label(msg.sender, "creator"); }

    function place() external { cheats.etch(msg.sender, hex"00"); }
    function name() external { cheats.label(msg.sender, "caller"); }
    function fundIf(uint256 amount) external { if (amount == 1_000_000) fund(); }

    function fundAtALowLevel() external {
        (bool success,) = address(cheats).call(abi.encodeWithSignature("deal(address,uint256)", msg.sender, 1));
        require(success);
    }

    function fund() private { cheats.deal(msg.sender, 1); }

    receive() external payable { cheats.assertTrue(true); }
}

contract Changing {
    constructor() { cheats.setNonce(msg.sender, 7); }

    function name() external { cheats.label(msg.sender, "caller"); }

    fallback() external { cheats.store(msg.sender, 0, 0); }
}

contract PathsTest {
    function test_findsOnlyReachableChanges() external pure {
        expect(type(Mixed).runtimeCode, Mixed.place.selector, Cheating.Checked);
        expect(type(Mixed).runtimeCode, Mixed.name.selector, Cheating.None);
        expect(type(Mixed).runtimeCode, Mixed.fundIf.selector, Cheating.Checked);
        expect(type(Mixed).runtimeCode, Mixed.fundAtALowLevel.selector, Cheating.Unchecked);
        expect(type(Mixed).runtimeCode, 0, Cheating.None);
        expect(type(Changing).runtimeCode, Changing.name.selector, Cheating.None);
        expect(type(Changing).runtimeCode, 0, Cheating.Checked);
        expect(type(Changing).runtimeCode, 0x12345678, Cheating.Checked);
        cheats.assertTrue(CodePaths.search(type(Mixed).creationCode, 0) == Cheating.None);
        cheats.assertTrue(CodePaths.search(type(Changing).creationCode, 0) == Cheating.Checked);
    }

    function expect(bytes memory code, bytes4 selector, Cheating cheating) private pure {
        cheats.assertEq(abi.encode(selector, CodePaths.search(code, CodePaths.entryOf(code, uint32(selector)))), abi.encode(selector, cheating));
    }
}
