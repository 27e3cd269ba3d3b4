// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {cheats} from "../Cheats.sol";

// More cheatcodes. Forge runs them in a static call too, so they are declared as needed by a helper's view functions.
MoreCheats constant moreCheats = MoreCheats(address(cheats));

interface MoreCheats {
    function allowCheatcodes(address account) external;
    function coinbase(address account) external;
    function computeCreateAddress(address creator, uint256 nonce) external pure returns (address);
    function deleteStateSnapshot(uint256 id) external view returns (bool);
    function envOr(string calldata name, string calldata otherwise) external view returns (string memory);
    function etch(address account, bytes calldata code) external view;
    function getBlockNumber() external view returns (uint256);
    function indexOf(string calldata text, string calldata part) external pure returns (uint256);
    function makePersistent(address account) external;
    function mockCall(address callee, bytes calldata data, bytes calldata output) external pure;
    function mockCallRevert(address callee, bytes calldata data, bytes calldata output) external pure;
    function mockFunction(address callee, address target, bytes calldata data) external view;
    function pauseGasMetering() external view;
    function prevrandao(bytes32 value) external;
    function resumeGasMetering() external view;
    function revertToState(uint256 id) external view returns (bool);
    function setNonceUnsafe(address account, uint64 nonce) external;
    function snapshotState() external view returns (uint256 id);
    function startStateDiffRecording() external view;
    function store(address account, bytes32 slot, bytes32 value) external view;
    function toString(bytes calldata value) external pure returns (string memory);
}

/// Stores values outside the EVM's state, as mocked calls. They outlive reverts, snapshots and the calls of an invariant test.
/// A test's `clearMockedCalls` erases them, so each user must notice a missing value or do without it.
library RelayMemo {
    address internal constant ACCOUNT = address(uint160(uint256(keccak256("shardnet-kit.memo"))));

    function set(bytes32 key, bytes memory value) internal pure {
        moreCheats.mockCall(ACCOUNT, bytes.concat(key), value);
    }

    /// Return the value of `key`, or no bytes.
    function get(bytes32 key) internal view returns (bytes memory value) {
        (, value) = ACCOUNT.staticcall(bytes.concat(key));
    }

    function setNumber(bytes32 key, uint256 value) internal pure {
        set(key, abi.encode(value));
    }

    /// Return the number of `key`, or zero.
    function number(bytes32 key) internal view returns (uint256) {
        return uint256(bytes32(get(key)));
    }
}
