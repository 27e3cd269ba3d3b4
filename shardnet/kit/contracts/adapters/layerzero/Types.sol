// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// The types and callbacks of LayerZero V2's application interface.

struct MessagingParams {
    uint32 dstEid;
    bytes32 receiver;
    bytes message;
    bytes options;
    bool payInLzToken;
}

struct MessagingFee {
    uint256 nativeFee;
    uint256 lzTokenFee;
}

struct MessagingReceipt {
    bytes32 guid;
    uint64 nonce;
    MessagingFee fee;
}

struct Origin {
    uint32 srcEid;
    bytes32 sender;
    uint64 nonce;
}

struct SetConfigParam {
    uint32 eid;
    uint32 configType;
    bytes config;
}

interface ILzReceiver {
    function allowInitializePath(Origin calldata origin) external view returns (bool);
    function lzReceive(Origin calldata origin, bytes32 guid, bytes calldata message, address executor, bytes calldata extraData) external payable;
}

interface ILzComposer {
    function lzCompose(address from, bytes32 guid, bytes calldata message, address executor, bytes calldata extraData) external payable;
}
