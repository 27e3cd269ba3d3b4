// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {Blobs} from "../../../Blobs.sol";
import {SetConfigParam} from "../../../layerzero/Types.sol";
import {satelliteOf} from "../../Satellite.sol";
import {ILzEndpoint, ILzEvents, ILzLibrary} from "../Interfaces.sol";
import {BLOCKED_LIBRARY, hasRole, RECEIVE_LIBRARY, SEND_LIBRARY} from "../Roles.sol";

/// Each application's delegate, its libraries and their settings. The zero address selects the default library.
abstract contract Libraries is ILzEvents {
    /// An earlier receive library, which stays valid before the block `expiry`.
    struct Timeout {
        address lib;
        uint256 expiry;
    }

    /// The module runs in the endpoint's storage, so it leaves the first slots to the endpoint's own variables.
    uint256[1024] private endpointSlots;

    mapping(address oapp => address) public delegates;
    mapping(address oapp => mapping(uint32 eid => Timeout)) public receiveLibraryTimeout;
    mapping(address oapp => mapping(uint32 eid => mapping(uint8 role => address))) private selected;
    mapping(bytes32 key => address blob) private configs;

    /// The caller is neither the application nor its delegate.
    error LZ_Unauthorized();
    /// The address is none of the adapter's libraries. Place one there.
    error LZ_OnlyRegisteredLib();
    error LZ_OnlyRegisteredOrDefaultLib();
    error LZ_OnlySendLib();
    error LZ_OnlyReceiveLib();
    error LZ_OnlyNonDefaultLib();
    error LZ_UnsupportedEid();
    error LZ_SameValue();
    error LZ_InvalidExpiry();
    /// No other shard has this endpoint id.
    error LZ_DefaultSendLibUnavailable();
    error LZ_DefaultReceiveLibUnavailable();

    function setDelegate(address delegate) external {
        delegates[msg.sender] = delegate;
        emit DelegateSet(msg.sender, delegate);
    }

    function setSendLibrary(address oapp, uint32 eid, address lib) external {
        select(oapp, eid, lib, SEND_LIBRARY);
        emit SendLibrarySet(oapp, eid, lib);
    }

    function setReceiveLibrary(address oapp, uint32 eid, address lib, uint256 gracePeriod) external {
        address old = select(oapp, eid, lib, RECEIVE_LIBRARY);
        require(gracePeriod == 0 || (old != address(0) && lib != address(0)), LZ_OnlyNonDefaultLib());
        emit ReceiveLibrarySet(oapp, eid, lib);
        storeTimeout(oapp, eid, old, gracePeriod == 0 ? 0 : block.number + gracePeriod);
    }

    function setReceiveLibraryTimeout(address oapp, uint32 eid, address lib, uint256 expiry) external {
        requireSuitable(registered(lib), eid, RECEIVE_LIBRARY);
        requireDelegate(oapp);
        (, bool isDefault) = getReceiveLibrary(oapp, eid);
        require(!isDefault, LZ_OnlyNonDefaultLib());
        require(expiry == 0 || expiry > block.number, LZ_InvalidExpiry());
        storeTimeout(oapp, eid, lib, expiry);
    }

    function setConfig(address oapp, address lib, SetConfigParam[] calldata params) external {
        registered(lib);
        requireDelegate(oapp);
        bytes[] memory accepted = ILzLibrary(lib).acceptConfigs(oapp, params);
        for (uint256 i; i < params.length; i++) configs[configKey(oapp, lib, params[i].eid, params[i].configType)] = Blobs.store(accepted[i]);
    }

    function getConfig(address oapp, address lib, uint32 eid, uint32 configType) external view returns (bytes memory) {
        return ILzLibrary(registered(lib)).getConfig(eid, oapp, configType);
    }

    function chosenConfig(address oapp, address lib, uint32 eid, uint32 configType) external view returns (bytes memory config) {
        address blob = configs[configKey(oapp, lib, eid, configType)];
        if (blob != address(0)) return Blobs.load(blob, type(uint256).max);
    }

    function getRegisteredLibraries() external view returns (address[] memory libraries) {
        libraries = new address[](3);
        libraries[0] = blockedLibrary();
        libraries[1] = satelliteOf(address(this), SEND_LIBRARY);
        libraries[2] = satelliteOf(address(this), RECEIVE_LIBRARY);
    }

    function isRegisteredLibrary(address lib) public view returns (bool) {
        return serves(lib, SEND_LIBRARY) || serves(lib, RECEIVE_LIBRARY);
    }

    function blockedLibrary() public view returns (address) {
        return satelliteOf(address(this), BLOCKED_LIBRARY);
    }

    function defaultSendLibrary(uint32 eid) public view returns (address) {
        return defaultFor(eid, SEND_LIBRARY);
    }

    function defaultReceiveLibrary(uint32 eid) public view returns (address) {
        return defaultFor(eid, RECEIVE_LIBRARY);
    }

    function isDefaultSendLibrary(address oapp, uint32 eid) public view returns (bool) {
        return selected[oapp][eid][SEND_LIBRARY] == address(0);
    }

    function getSendLibrary(address oapp, uint32 eid) public view returns (address lib) {
        lib = isDefaultSendLibrary(oapp, eid) ? defaultSendLibrary(eid) : selected[oapp][eid][SEND_LIBRARY];
        require(lib != address(0), LZ_DefaultSendLibUnavailable());
    }

    function getReceiveLibrary(address oapp, uint32 eid) public view returns (address lib, bool isDefault) {
        isDefault = selected[oapp][eid][RECEIVE_LIBRARY] == address(0);
        lib = isDefault ? defaultReceiveLibrary(eid) : selected[oapp][eid][RECEIVE_LIBRARY];
        require(lib != address(0), LZ_DefaultReceiveLibUnavailable());
    }

    function isValidReceiveLibrary(address oapp, uint32 eid, address lib) public view returns (bool) {
        (address current,) = getReceiveLibrary(oapp, eid);
        Timeout storage earlier = receiveLibraryTimeout[oapp][eid];
        return lib == current || (lib == earlier.lib && block.number < earlier.expiry);
    }

    /// Return the library through which the adapter commits an application's messages. It is invalid if the path is closed.
    function committingLibrary(address oapp, uint32 eid) internal view returns (address lib) {
        lib = selected[oapp][eid][RECEIVE_LIBRARY];
        if (lib != address(0) && !hasRole(lib, address(this), RECEIVE_LIBRARY)) lib = receiveLibraryTimeout[oapp][eid].lib;
        if (lib == address(0) || !hasRole(lib, address(this), RECEIVE_LIBRARY)) lib = satelliteOf(address(this), RECEIVE_LIBRARY);
    }

    function requireDelegate(address oapp) internal view {
        require(msg.sender == oapp || msg.sender == delegates[oapp], LZ_Unauthorized());
    }

    function localEid() internal view returns (uint32) {
        return ILzEndpoint(address(this)).eid();
    }

    /// Select a library, and return the previous one.
    function select(address oapp, uint32 eid, address lib, uint8 role) private returns (address old) {
        if (lib != address(0)) {
            require(isRegisteredLibrary(lib), LZ_OnlyRegisteredOrDefaultLib());
            requireSuitable(lib, eid, role);
        }
        requireDelegate(oapp);
        old = selected[oapp][eid][role];
        require(lib != old, LZ_SameValue());
        selected[oapp][eid][role] = lib;
    }

    function storeTimeout(address oapp, uint32 eid, address lib, uint256 expiry) private {
        receiveLibraryTimeout[oapp][eid] = Timeout(expiry == 0 ? address(0) : lib, expiry);
        emit ReceiveLibraryTimeoutSet(oapp, eid, lib, expiry);
    }

    function requireSuitable(address lib, uint32 eid, uint8 role) private view {
        if (role == SEND_LIBRARY) require(serves(lib, role), LZ_OnlySendLib());
        else require(serves(lib, role), LZ_OnlyReceiveLib());
        require(ILzLibrary(lib).isSupportedEid(eid), LZ_UnsupportedEid());
    }

    function registered(address lib) private view returns (address) {
        require(isRegisteredLibrary(lib), LZ_OnlyRegisteredLib());
        return lib;
    }

    /// Anybody can deploy a library's code for another endpoint. Through such a copy, foreign code would run before a job's coins are paid.
    function serves(address lib, uint8 role) private view returns (bool) {
        if (hasRole(lib, address(this), role)) return ILzLibrary(lib).belongsTo(address(this));
        return hasRole(lib, address(this), BLOCKED_LIBRARY);
    }

    function defaultFor(uint32 eid, uint8 role) private view returns (address) {
        return ILzEndpoint(address(this)).isSupportedEid(eid) ? satelliteOf(address(this), role) : address(0);
    }

    /// Return a key that all copies of a library share. Scripts configure a hard-coded library without selecting it, if it is the default.
    function configKey(address oapp, address lib, uint32 eid, uint32 configType) private view returns (bytes32) {
        return keccak256(abi.encode(oapp, lib.codehash, eid, configType));
    }
}
