// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {MessagingFee, MessagingParams, Origin, SetConfigParam} from "../../layerzero/Types.sol";
import {Attestations, ILzEvents} from "./Interfaces.sol";
import {LAYER_ZERO_PROTOCOL} from "./Modules.sol";

/// The endpoint's functions that involve no job. LayerZeroProtocol implements those marked `writes` or `reads`.
abstract contract Forwarding is ILzEvents {
    bytes32 public constant EMPTY_PAYLOAD_HASH = 0;
    /// Fees are paid in coins, so there is neither token.
    address public constant lzToken = address(0);
    address public constant nativeToken = address(0);

    modifier writes() {
        _;
        returnRaw(runModule(msg.data));
    }

    modifier reads() {
        _;
        returnRaw(readModule(msg.data));
    }

    function quote(MessagingParams calldata params, address sender) external view reads returns (MessagingFee memory) {}
    function nextGuid(address sender, uint32 dstEid, bytes32 receiver) external view reads returns (bytes32) {}
    function outboundNonce(address sender, uint32 dstEid, bytes32 receiver) external view reads returns (uint64) {}
    function isSendingMessage() external view reads returns (bool) {}
    function getSendContext() external view reads returns (uint32 dstEid, address sender) {}

    function verify(Origin calldata origin, address receiver, bytes32 payloadHash) external writes {}
    function nilify(address oapp, uint32 srcEid, bytes32 sender, uint64 nonce, bytes32 payloadHash) external writes {}
    function initializable(Origin calldata origin, address receiver) external view reads returns (bool) {}
    function verifiable(Origin calldata origin, address receiver) external view reads returns (bool) {}
    function inboundNonce(address receiver, uint32 srcEid, bytes32 sender) external view reads returns (uint64) {}
    function lazyInboundNonce(address receiver, uint32 srcEid, bytes32 sender) external view reads returns (uint64) {}
    function inboundPayloadHash(address receiver, uint32 srcEid, bytes32 sender, uint64 nonce) external view reads returns (bytes32) {}
    function NIL_PAYLOAD_HASH() external view reads returns (bytes32) {}

    function lzReceiveAlert(
        Origin calldata origin, address receiver, bytes32 guid,
        uint256 gas, uint256 value, bytes calldata message, bytes calldata extraData, bytes calldata reason
    ) external writes {}

    function lzComposeAlert(
        address from, address to, bytes32 guid, uint16 index,
        uint256 gas, uint256 value, bytes calldata message, bytes calldata extraData, bytes calldata reason
    ) external writes {}

    function setDelegate(address delegate) external writes {}
    function setSendLibrary(address oapp, uint32 eid, address lib) external writes {}
    function setReceiveLibrary(address oapp, uint32 eid, address lib, uint256 gracePeriod) external writes {}
    function setReceiveLibraryTimeout(address oapp, uint32 eid, address lib, uint256 expiry) external writes {}
    function setConfig(address oapp, address lib, SetConfigParam[] calldata params) external writes {}
    function delegates(address oapp) external view reads returns (address) {}
    function getConfig(address oapp, address lib, uint32 eid, uint32 configType) external view reads returns (bytes memory) {}
    function getSendLibrary(address oapp, uint32 eid) external view reads returns (address) {}
    function getReceiveLibrary(address oapp, uint32 eid) external view reads returns (address lib, bool isDefault) {}
    function isDefaultSendLibrary(address oapp, uint32 eid) external view reads returns (bool) {}
    function isValidReceiveLibrary(address oapp, uint32 eid, address lib) external view reads returns (bool) {}
    function receiveLibraryTimeout(address oapp, uint32 eid) external view reads returns (address lib, uint256 expiry) {}
    function defaultSendLibrary(uint32 eid) external view reads returns (address) {}
    function defaultReceiveLibrary(uint32 eid) external view reads returns (address) {}
    function blockedLibrary() external view reads returns (address) {}
    function isRegisteredLibrary(address lib) external view reads returns (bool) {}
    function getRegisteredLibraries() external view reads returns (address[] memory) {}

    /// Return zeros, because the default library never changes.
    function defaultReceiveLibraryTimeout(uint32 eid) external pure returns (address lib, uint256 expiry) {}

    /// Return the setting that an application has stored, without defaults. The adapter's libraries call this.
    function chosenConfig(address oapp, address lib, uint32 eid, uint32 configType) external view reads returns (bytes memory) {}

    /// Return the verification that the sender of an arrived message has paid for. The receive library calls this.
    function attestations(bytes32 headerHash, bytes32 payloadHash) external view reads returns (Attestations memory) {}

    /// Run a function of the module on the endpoint's storage, and return its output. Revert if it does.
    function runModule(bytes memory data) internal returns (bytes memory) {
        (bool success, bytes memory output) = LAYER_ZERO_PROTOCOL.delegatecall(data);
        assembly ("memory-safe") { if iszero(success) { revert(add(output, 32), mload(output)) } }
        return output;
    }

    /// Run a view of the module, and return its output. Solidity allows no DELEGATECALL in a view, so this changes the function's type.
    function readModule(bytes memory data) internal view returns (bytes memory) {
        function(bytes memory) internal returns (bytes memory) writing = runModule;
        function(bytes memory) internal view returns (bytes memory) reading;
        assembly ("memory-safe") { reading := writing }
        return reading(data);
    }

    function returnRaw(bytes memory output) private pure {
        assembly ("memory-safe") { return(add(output, 32), mload(output)) }
    }
}
