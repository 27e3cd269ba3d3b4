// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

// The release of Hyperlane's contracts whose behaviour the strict mailbox has, including the texts of its errors.
string constant HYPERLANE_RELEASE = "5.8.0";

// The results of `moduleType` for which the relayer can build metadata.
uint8 constant ROUTING_MODULE = 1;
uint8 constant AGGREGATION_MODULE = 2;
uint8 constant MODULE_WITHOUT_METADATA = 6;

interface IHyperlaneApp {
    function handle(uint32 origin, bytes32 sender, bytes calldata body) external payable;
    function interchainSecurityModule() external view returns (address);
}

interface IHyperlaneHook {
    function quoteDispatch(bytes calldata metadata, bytes calldata message) external view returns (uint256);
    function postDispatch(bytes calldata metadata, bytes calldata message) external payable;
}

/// The functions of all kinds of security modules. Only the first two are common to all.
interface IHyperlaneModule {
    function verify(bytes calldata metadata, bytes calldata message) external returns (bool);
    function moduleType() external view returns (uint8);
    function route(bytes calldata message) external view returns (address);
    function modulesAndThreshold(bytes calldata message) external view returns (address[] memory, uint8);
    function trustedRelayer() external view returns (address);
}

/// The functions of the mailbox that its satellites call.
interface IMailboxState {
    function localDomain() external view returns (uint32);
    function latestDispatchedId() external view returns (bytes32);
    function isRemoteDomain(uint32 domain) external view returns (bool);
    function hasArrived(bytes32 id) external view returns (bool);
}

/// The getters that tools expect of a core contract of Hyperlane.
abstract contract CoreGetters {
    string public constant PACKAGE_VERSION = HYPERLANE_RELEASE;

    function owner() external pure returns (address) {}

    /// Return zero, because placed code has no block of deployment. Indexers start there.
    function deployedBlock() external pure returns (uint256) {}
}
