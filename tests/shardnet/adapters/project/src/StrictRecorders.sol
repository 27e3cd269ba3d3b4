// SPDX-License-Identifier: MIT
pragma solidity ^0.8.26;

import {Origin, Recorder} from "./Recorder.sol";

/// Names the first nonce that has not run. The strict endpoint obeys the ordered option only for such a receiver.
contract OrderedRecorder is Recorder {
    /// One bit for each nonce that has run, by source. Tests use one sender, and fewer than 256 messages.
    mapping(uint32 eid => uint256) private done;

    function lzReceive(Origin calldata origin, bytes32 guid, bytes calldata message, address by, bytes calldata extra) public payable override {
        done[origin.srcEid] |= 1 << origin.nonce;
        super.lzReceive(origin, guid, message, by, extra);
    }

    function nextNonce(uint32 eid, bytes32) external view returns (uint64 nonce) {
        nonce = 1;
        while ((done[eid] >> nonce) & 1 == 1) nonce++;
    }
}

/// Is its own security module for Hyperlane, which rejects every message in `Mode.Revert`.
contract GuardedRecorder is Recorder {
    uint8 public constant moduleType = 6;

    function interchainSecurityModule() external view returns (address) {
        return address(this);
    }

    function verify(bytes calldata, bytes calldata) external view returns (bool) {
        if (mode == Mode.Revert) revert Refused();
        return true;
    }
}
