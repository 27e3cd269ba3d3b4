// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {Origin} from "../../../layerzero/Types.sol";
import {Receiving} from "./Receiving.sol";
import {Sending} from "./Sending.sol";

/// The rules of LayerZero's endpoint, as a module to which StrictLayerZeroEndpoint delegates. It knows nothing of Outbox.
/// The endpoint forwards only the functions that it declares, so nobody else can run the others on its storage.
contract LayerZeroProtocol is Receiving, Sending {
    function lzReceiveAlert(
        Origin memory origin, address receiver, bytes32 guid,
        uint256 gas, uint256 value, bytes memory message, bytes memory extraData, bytes memory reason
    ) external {
        emit LzReceiveAlert(receiver, msg.sender, origin, guid, gas, value, message, extraData, reason);
    }

    function lzComposeAlert(
        address from, address to, bytes32 guid, uint16 index,
        uint256 gas, uint256 value, bytes memory message, bytes memory extraData, bytes memory reason
    ) external {
        emit LzComposeAlert(from, to, msg.sender, guid, index, gas, value, message, extraData, reason);
    }
}
