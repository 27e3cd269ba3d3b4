// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {Satellite} from "../Satellite.sol";
import {CoreGetters, IHyperlaneHook} from "./Interfaces.sol";

/// Base of the mailbox's hooks, which accept empty metadata and that of variant 1.
abstract contract StandardHook is Satellite, CoreGetters, IHyperlaneHook {
    function supportsMetadata(bytes calldata metadata) public pure returns (bool) {
        return metadata.length == 0 || bytes2(metadata) == 0x0001;
    }

    function checkVariant(bytes calldata metadata) internal pure {
        if (!supportsMetadata(metadata)) revert("AbstractPostDispatchHook: invalid metadata variant");
    }
}
