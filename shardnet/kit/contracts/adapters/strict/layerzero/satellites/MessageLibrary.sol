// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {SetConfigParam} from "../../../layerzero/Types.sol";
import {Satellite, satelliteOf} from "../../Satellite.sol";
import {ILzEndpoint} from "../Interfaces.sol";
import {VERIFIER} from "../Roles.sol";

/// The verifiers of a path. In an application's own choice, zero selects the default, and a field's highest value means none.
struct UlnConfig {
    uint64 confirmations;
    uint8 requiredDVNCount;
    uint8 optionalDVNCount;
    uint8 optionalDVNThreshold;
    address[] requiredDVNs;
    address[] optionalDVNs;
}

/// Base of the send and the receive library: validates an application's choice of verifiers, and fills in the defaults.
/// The endpoint stores the choice, so a library and its copies at hard-coded addresses share it.
abstract contract MessageLibrary is Satellite {
    uint32 private constant VERIFIER_CONFIG = 2;
    uint8 private constant NONE = type(uint8).max;
    uint256 private constant LISTED_VERIFIERS_MAX = 127;
    uint64 private constant DEFAULT_CONFIRMATIONS = 1;

    event UlnConfigSet(address oapp, uint32 eid, UlnConfig config);

    error LZ_MessageLib_OnlyEndpoint();
    error LZ_ULN_UnsupportedEid(uint32 eid);
    error LZ_ULN_InvalidConfigType(uint32 configType);
    error LZ_ULN_InvalidRequiredDVNCount();
    error LZ_ULN_InvalidOptionalDVNCount();
    error LZ_ULN_InvalidOptionalDVNThreshold();
    error LZ_ULN_Unsorted();
    error LZ_ULN_AtLeastOneDVN();

    /// Validate and log an application's settings, and return each as the endpoint should store it.
    function acceptConfigs(address oapp, SetConfigParam[] calldata params) external returns (bytes[] memory configs) {
        require(msg.sender == adapter, LZ_MessageLib_OnlyEndpoint());
        configs = new bytes[](params.length);
        for (uint256 i; i < params.length; i++) {
            SetConfigParam calldata param = params[i];
            require(isSupportedEid(param.eid), LZ_ULN_UnsupportedEid(param.eid));
            configs[i] = acceptConfig(oapp, param.eid, param.configType, param.config);
        }
    }

    function belongsTo(address endpoint) external view returns (bool) {
        return endpoint == adapter;
    }

    function version() external pure returns (uint64 major, uint8 minor, uint8 endpointVersion) {
        return (3, 0, 2);
    }

    function isSupportedEid(uint32 eid) public view returns (bool) {
        return ILzEndpoint(adapter).isSupportedEid(eid);
    }

    function getConfig(uint32 eid, address oapp, uint32 configType) public view virtual returns (bytes memory) {
        require(configType == VERIFIER_CONFIG, LZ_ULN_InvalidConfigType(configType));
        return abi.encode(getUlnConfig(oapp, eid));
    }

    /// Return the application's own choice. That of the zero address is the default.
    function getAppUlnConfig(address oapp, uint32 eid) public view returns (UlnConfig memory config) {
        bytes memory stored = chosen(oapp, eid, VERIFIER_CONFIG);
        if (stored.length != 0) return abi.decode(stored, (UlnConfig));
        if (oapp == address(0) && isSupportedEid(eid)) fillIn(config);
    }

    /// Return the settings that apply to an application.
    function getUlnConfig(address oapp, uint32 eid) public view returns (UlnConfig memory config) {
        require(isSupportedEid(eid), LZ_ULN_AtLeastOneDVN());
        config = getAppUlnConfig(oapp, eid);
        fillIn(config);
    }

    function acceptConfig(address oapp, uint32 eid, uint32 configType, bytes memory data) internal virtual returns (bytes memory) {
        require(configType == VERIFIER_CONFIG, LZ_ULN_InvalidConfigType(configType));
        UlnConfig memory config = abi.decode(data, (UlnConfig));
        uint256 optional = config.optionalDVNs.length;
        uint256 threshold = config.optionalDVNThreshold;
        require(isCountOf(config.requiredDVNs, config.requiredDVNCount), LZ_ULN_InvalidRequiredDVNCount());
        requireAscending(config.requiredDVNs);
        require(isCountOf(config.optionalDVNs, config.optionalDVNCount), LZ_ULN_InvalidOptionalDVNCount());
        require(threshold <= optional && (threshold != 0 || optional == 0), LZ_ULN_InvalidOptionalDVNThreshold());
        requireAscending(config.optionalDVNs);
        require(config.requiredDVNCount != NONE || threshold != 0, LZ_ULN_AtLeastOneDVN());
        emit UlnConfigSet(oapp, eid, config);
        return abi.encode(config);
    }

    function chosen(address oapp, uint32 eid, uint32 configType) internal view returns (bytes memory) {
        return ILzEndpoint(adapter).chosenConfig(oapp, address(this), eid, configType);
    }

    /// Return a verifier by its position among the required ones, followed by the optional ones.
    function verifierAt(UlnConfig memory config, uint256 position) internal pure returns (address) {
        uint256 required = config.requiredDVNs.length;
        return position < required ? config.requiredDVNs[position] : config.optionalDVNs[position - required];
    }

    function verifierCount(UlnConfig memory config) internal pure returns (uint256) {
        return config.requiredDVNs.length + config.optionalDVNs.length;
    }

    function fillIn(UlnConfig memory config) private view {
        if (config.confirmations == 0) config.confirmations = DEFAULT_CONFIRMATIONS;
        if (config.confirmations == type(uint64).max) config.confirmations = 0;
        if (config.requiredDVNCount == 0) {
            config.requiredDVNs = new address[](1);
            config.requiredDVNs[0] = satelliteOf(adapter, VERIFIER);
        }
        config.requiredDVNCount = uint8(config.requiredDVNs.length);
        config.optionalDVNCount = uint8(config.optionalDVNs.length);
    }

    function isCountOf(address[] memory verifiers, uint8 count) private pure returns (bool) {
        return verifiers.length == (count == NONE ? 0 : count) && verifiers.length <= LISTED_VERIFIERS_MAX;
    }

    function requireAscending(address[] memory verifiers) private pure {
        for (uint256 i; i < verifiers.length; i++) require(verifiers[i] > (i == 0 ? address(0) : verifiers[i - 1]), LZ_ULN_Unsorted());
    }
}
