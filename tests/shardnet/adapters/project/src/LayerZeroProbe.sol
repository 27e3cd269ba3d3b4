// SPDX-License-Identifier: MIT
pragma solidity ^0.8.26;

import {ILayerZeroEndpointV2, MessagingParams, Origin} from "@layerzerolabs/lz-evm-protocol-v2/contracts/interfaces/ILayerZeroEndpointV2.sol";

/// An application, verifier and executor that logs everything that LayerZero shows it.
contract LayerZeroProbe {
    struct VerifierJob {
        uint32 dstEid;
        bytes header;
        bytes32 payloadHash;
        uint64 confirmations;
        address sender;
    }

    ILayerZeroEndpointV2 private immutable endpoint;
    bool private isClosed;
    bool private isRefusing;
    uint64 private expectedNonce;

    event Saw(address caller, uint256 value, bytes data, uint32 sendingTo, address sendingFrom);
    event CalledBack(bool success, bytes output);

    error Refused(bytes message);

    constructor(ILayerZeroEndpointV2 endpoint_) {
        endpoint = endpoint_;
        endpoint.setDelegate(msg.sender);
    }

    /// Try to send from within a refund.
    receive() external payable {
        logCall();
        if (endpoint.isSendingMessage()) callBack(abi.encodeCall(endpoint.send, (MessagingParams(0, 0, "", "", false), address(0))));
    }

    function behave(bool isClosed_, bool isRefusing_, uint64 expectedNonce_) external {
        isClosed = isClosed_;
        isRefusing = isRefusing_;
        expectedNonce = expectedNonce_;
    }

    function forward(address to, bytes calldata data) external {
        (bool success, bytes memory output) = to.call(data);
        if (!success) assembly { revert(add(output, 32), mload(output)) }
    }

    function allowInitializePath(Origin calldata) external view returns (bool) {
        return !isClosed;
    }

    function nextNonce(uint32, bytes32) external view returns (uint64) {
        return expectedNonce;
    }

    /// Obey the first byte. "c" composes twice, "n" also runs one of those now, and "x" also calls the endpoint with the other bytes.
    function lzReceive(Origin calldata, bytes32 guid, bytes memory message, address, bytes calldata) external payable {
        logCall();
        if (isRefusing) revert Refused(abi.encode(guid));
        bytes1 order = bytes1(message);
        if (order == "r") revert Refused(message);
        if (order != "c" && order != "n" && order != "x") return;
        endpoint.sendCompose(address(this), guid, 0, message);
        if (order == "n") endpoint.lzCompose(address(this), address(this), guid, 0, message, "now");
        if (order == "x") callBack(this.tail(message));
        endpoint.sendCompose(address(this), guid, 1, "second");
    }

    function lzCompose(address, bytes32 guid, bytes calldata, address, bytes calldata) external payable {
        logCall();
        if (isRefusing) revert Refused(abi.encode(guid));
    }

    function getFee(uint32, uint64, address, bytes calldata options) external pure returns (uint256) {
        return 700 + options.length;
    }

    function assignJob(VerifierJob calldata, bytes calldata options) external payable returns (uint256) {
        logCall();
        return 700 + options.length;
    }

    function getFee(uint32, address, uint256 size, bytes calldata options) external pure returns (uint256) {
        return size + options.length;
    }

    function assignJob(uint32, address, uint256 size, bytes calldata options) external returns (uint256) {
        logCall();
        return size + options.length;
    }

    function tail(bytes calldata message) external pure returns (bytes calldata) {
        return message[1:];
    }

    function logCall() private {
        (uint32 eid, address sender) = endpoint.getSendContext();
        emit Saw(msg.sender, msg.value, msg.data, eid, sender);
    }

    function callBack(bytes memory data) private {
        (bool success, bytes memory output) = address(endpoint).call{value: msg.value}(data);
        emit CalledBack(success, output);
    }
}
