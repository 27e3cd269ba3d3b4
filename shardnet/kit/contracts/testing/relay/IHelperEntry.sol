// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {Log} from "../Cheats.sol";

/// The functions of the compiled `HelperEntry`. They all run as the test or a helper, through a delegate call or `mockFunction`.
interface IHelperEntry {
    function shardnetSlots(bytes32[] memory slots) external view returns (bytes32[] memory);
    function shardnetNetwork() external view returns (bytes memory);
    function shardnetSetNetwork(bytes calldata network) external;
    function shardnetHasUnhookedChange(bytes calldata accesses) external view returns (bool);

    // The functions of the same names in the library `Forge` describe these.
    function shardnetStart(uint256 shardCount) external payable;
    function shardnetCheckCaller() external payable returns (bool isStopped);
    function shardnetStoreNetwork(bytes calldata network) external payable;
    function shardnetWrittenSlots(bytes32[] memory known) external payable returns (bytes32[] memory);
    function shardnetFirstSnapshot() external payable returns (uint256);
    function shardnetSwitchTo(uint32 shard, uint256 target, bytes32[] memory known, uint256 first, uint256 end)
        external
        payable
        returns (uint256, bytes32[] memory);
    function shardnetSentLogs(Log[] memory logs, uint256 shardCount, uint256 wanted) external payable returns (Log[] memory);
    function shardnetStore(address account, bytes32 slot, bytes32 value) external payable;
    function shardnetExplainDealtTokens(address account) external payable;
    function shardnetNote(bytes memory accesses) external payable;
}
