// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {Satellite} from "../Satellite.sol";
import {HYPERLANE_RELEASE, IMailboxState, MODULE_WITHOUT_METADATA} from "./Interfaces.sol";

/// The default security module. In place of validators, it accepts exactly the messages that have arrived from another shard.
contract HyperlaneDefaultModule is Satellite {
    string public constant PACKAGE_VERSION = HYPERLANE_RELEASE;
    uint8 public constant moduleType = MODULE_WITHOUT_METADATA;

    function verify(bytes calldata, bytes calldata message) external view returns (bool) {
        return IMailboxState(adapter).hasArrived(keccak256(message));
    }
}
