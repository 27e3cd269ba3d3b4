// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {SetConfigParam} from "./Types.sol";

/// Stores the libraries and settings that deployment scripts choose, and returns them. None of them affects a message.
/// Any address counts as a library. The default one is the endpoint itself.
abstract contract Configuration {
    struct Timeout {
        address lib;
        uint256 expiry;
    }

    mapping(address oapp => address) public delegates;
    mapping(address oapp => mapping(uint32 eid => Timeout)) public receiveLibraryTimeout;
    mapping(address oapp => mapping(address lib => mapping(uint32 eid => mapping(uint32 configType => bytes)))) public getConfig;
    mapping(address oapp => mapping(uint32 eid => address)) private sendLibraries;
    mapping(address oapp => mapping(uint32 eid => address)) private receiveLibraries;

    event DelegateSet(address sender, address delegate);
    event SendLibrarySet(address sender, uint32 eid, address newLib);
    event ReceiveLibrarySet(address receiver, uint32 eid, address newLib);
    event ReceiveLibraryTimeoutSet(address receiver, uint32 eid, address oldLib, uint256 timeout);

    /// The caller is neither the application nor its delegate.
    error NotDelegate(address oapp, address caller);

    function setDelegate(address delegate) external {
        delegates[msg.sender] = delegate;
        emit DelegateSet(msg.sender, delegate);
    }

    function setSendLibrary(address oapp, uint32 eid, address lib) external {
        requireDelegate(oapp);
        sendLibraries[oapp][eid] = lib;
        emit SendLibrarySet(oapp, eid, lib);
    }

    function setReceiveLibrary(address oapp, uint32 eid, address lib, uint256 gracePeriod) external {
        address old = gracePeriod == 0 ? address(0) : receiveLibraries[oapp][eid];
        setReceiveLibraryTimeout(oapp, eid, old, gracePeriod == 0 ? 0 : block.number + gracePeriod);
        receiveLibraries[oapp][eid] = lib;
        emit ReceiveLibrarySet(oapp, eid, lib);
    }

    function setReceiveLibraryTimeout(address oapp, uint32 eid, address lib, uint256 expiry) public {
        requireDelegate(oapp);
        receiveLibraryTimeout[oapp][eid] = Timeout(lib, expiry);
        emit ReceiveLibraryTimeoutSet(oapp, eid, lib, expiry);
    }

    function setConfig(address oapp, address lib, SetConfigParam[] calldata params) external {
        requireDelegate(oapp);
        for (uint256 i; i < params.length; i++) getConfig[oapp][lib][params[i].eid][params[i].configType] = params[i].config;
    }

    function getSendLibrary(address oapp, uint32 eid) public view returns (address) {
        return isDefaultSendLibrary(oapp, eid) ? address(this) : sendLibraries[oapp][eid];
    }

    function isDefaultSendLibrary(address oapp, uint32 eid) public view returns (bool) {
        return sendLibraries[oapp][eid] == address(0);
    }

    function getReceiveLibrary(address oapp, uint32 eid) public view returns (address lib, bool isDefault) {
        lib = receiveLibraries[oapp][eid];
        return lib == address(0) ? (address(this), true) : (lib, false);
    }

    function isValidReceiveLibrary(address oapp, uint32 eid, address lib) external view returns (bool) {
        (address current,) = getReceiveLibrary(oapp, eid);
        Timeout storage old = receiveLibraryTimeout[oapp][eid];
        return lib == current || (lib == old.lib && old.expiry > block.number);
    }

    function defaultSendLibrary(uint32) external view returns (address) {
        return address(this);
    }

    function defaultReceiveLibrary(uint32) external view returns (address) {
        return address(this);
    }

    function defaultReceiveLibraryTimeout(uint32) external pure returns (address lib, uint256 expiry) {}

    function isRegisteredLibrary(address) external pure returns (bool) {
        return true;
    }

    function getRegisteredLibraries() external view returns (address[] memory libraries) {
        libraries = new address[](1);
        libraries[0] = address(this);
    }

    /// Return zero, because fees cannot be paid in LayerZero's token.
    function lzToken() external pure returns (address) {}

    /// Return zero, because fees are paid in coins.
    function nativeToken() external pure returns (address) {}

    function requireDelegate(address oapp) internal view {
        if (msg.sender != oapp && msg.sender != delegates[oapp]) revert NotDelegate(oapp, msg.sender);
    }
}
