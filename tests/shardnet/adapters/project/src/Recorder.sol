// SPDX-License-Identifier: MIT
pragma solidity ^0.8.26;

import {ILayerZeroEndpointV2, Origin} from "@layerzerolabs/lz-evm-protocol-v2/contracts/interfaces/ILayerZeroEndpointV2.sol";

/// Sends a compose call to itself, on behalf of a receiver.
contract Helper {
    ILayerZeroEndpointV2 private immutable endpoint;

    constructor(ILayerZeroEndpointV2 endpoint_) {
        endpoint = endpoint_;
    }

    function compose(bytes32 guid) external {
        endpoint.sendCompose(address(this), guid, 0, "");
    }

    function lzCompose(address, bytes32, bytes calldata, address, bytes calldata) external payable {}
}

/// Receives messages of all three standards from anybody, and counts each payload. It fails on request.
contract Recorder {
    enum Mode { Accept, Revert, BurnGas, CallBack }

    Mode public mode;
    /// The call that `Mode.CallBack` makes on the adapter, once.
    bytes private callback;
    /// Successful calls, by the hash of their payload.
    mapping(bytes32 => uint256) public count;
    Helper private helper;

    event Received(bytes32 payloadHash, bytes origin, uint256 value, uint256 gas);

    error Refused();

    function setMode(Mode mode_, bytes calldata callback_) external {
        mode = mode_;
        callback = callback_;
    }

    function setHelper(Helper helper_) external {
        helper = helper_;
    }

    function allowInitializePath(Origin calldata) external pure returns (bool) {
        return true;
    }

    /// A payload that starts with "compose" causes a compose call with the rest, and so does the payload of that call.
    function lzReceive(Origin calldata origin, bytes32 guid, bytes calldata message, address, bytes calldata) public payable virtual {
        record(message, abi.encode(origin));
        if (address(helper) != address(0)) helper.compose(guid);
        if (bytes7(message) == "compose") ILayerZeroEndpointV2(msg.sender).sendCompose(address(this), guid, 0, message[7:]);
    }

    function lzCompose(address from, bytes32 guid, bytes calldata message, address, bytes calldata) external payable {
        record(message, abi.encode(from));
        if (bytes7(message) == "compose") ILayerZeroEndpointV2(msg.sender).sendCompose(address(this), guid, 1, message[7:]);
    }

    function handle(uint32 origin, bytes32 sender, bytes calldata body) external payable {
        record(body, abi.encode(origin, sender));
    }

    function receiveMessage(bytes32, bytes calldata sender, bytes calldata payload) external payable returns (bytes4) {
        record(payload, sender);
        return this.receiveMessage.selector;
    }

    function record(bytes calldata payload, bytes memory origin) private {
        emit Received(keccak256(payload), origin, msg.value, gasleft());
        count[keccak256(payload)]++;
        if (mode == Mode.Revert) revert Refused();
        while (mode == Mode.BurnGas) {}
        if (mode != Mode.CallBack) return;
        mode = Mode.Accept;
        (bool success, bytes memory output) = msg.sender.call(callback);
        if (!success) assembly { revert(add(output, 32), mload(output)) }
    }
}
