// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {cheats} from "shardnet-kit/contracts/testing/Cheats.sol";

CallCheats constant calls = CallCheats(address(cheats));

interface CallCheats {
    function clearMockedCalls() external;
    function expectCall(address callee, bytes calldata data, uint64 count) external;
    function mockCall(address callee, bytes calldata data, bytes calldata output) external;
    function mockCallRevert(address callee, bytes calldata data, bytes calldata output) external;
    function startBroadcast(address sender) external;
    function stopBroadcast() external;
}

contract Box {
    address public last;

    function touch() external { last = msg.sender; }
    function refuse() external pure { revert("refused"); }
}
