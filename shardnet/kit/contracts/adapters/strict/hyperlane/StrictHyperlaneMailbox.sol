// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {satelliteOf} from "../Satellite.sol";
import {DEFAULT_GAS, OVERHEAD_GAS, requestedGas} from "./Formats.sol";
import {HyperlaneDefaultModule} from "./HyperlaneDefaultModule.sol";
import {HyperlaneGasPaymaster} from "./HyperlaneGasPaymaster.sol";
import {HyperlaneTreeHook} from "./HyperlaneTreeHook.sol";
import {CoreGetters, IHyperlaneHook} from "./Interfaces.sol";
import {Processing} from "./Processing.sol";

/// A Hyperlane mailbox between shards that charges fees, and calls hooks and security modules. Jobs may run in any order.
/// docs/guide/hyperlane.md lists its differences from the published contracts.
contract StrictHyperlaneMailbox is Processing, CoreGetters {
    uint32 public nonce;
    bytes32 public latestDispatchedId;

    event Dispatch(address indexed sender, uint32 indexed destination, bytes32 indexed recipient, bytes message);
    event DispatchId(bytes32 indexed messageId);

    constructor() {
        new HyperlaneGasPaymaster();
        new HyperlaneTreeHook();
        new HyperlaneDefaultModule();
    }

    function standard() external pure returns (string memory) {
        return "hyperlane";
    }

    function defaultHook() public view returns (IHyperlaneHook) {
        return IHyperlaneHook(satelliteOf(address(this), 1));
    }

    function requiredHook() public view returns (IHyperlaneHook) {
        return IHyperlaneHook(satelliteOf(address(this), 2));
    }

    function defaultIsm() public view override returns (address) {
        return satelliteOf(address(this), 3);
    }

    /// Return whether `domain` is that of another shard.
    function isRemoteDomain(uint32 domain) external view returns (bool) {
        return isOtherShard(shardOf(domain));
    }

    function quoteDispatch(uint32 destination, bytes32 recipient, bytes calldata body) external view returns (uint256) {
        return quoteDispatch(destination, recipient, body, msg.data[:0], address(0));
    }

    function quoteDispatch(uint32 destination, bytes32 recipient, bytes calldata body, bytes calldata metadata) external view returns (uint256) {
        return quoteDispatch(destination, recipient, body, metadata, address(0));
    }

    function quoteDispatch(uint32 destination, bytes32 recipient, bytes calldata body, bytes calldata metadata, address hook)
        public
        view
        returns (uint256)
    {
        bytes memory message = nextMessage(destination, recipient, body);
        // If both hooks revert, the published mailbox reports this one's reason.
        uint256 fee = hookOrDefault(hook).quoteDispatch(metadata, message);
        return fee + requiredHook().quoteDispatch(metadata, message);
    }

    function dispatch(uint32 destination, bytes32 recipient, bytes calldata body) external payable returns (bytes32) {
        return dispatch(destination, recipient, body, msg.data[:0], address(0));
    }

    function dispatch(uint32 destination, bytes32 recipient, bytes calldata body, bytes calldata metadata) external payable returns (bytes32) {
        return dispatch(destination, recipient, body, metadata, address(0));
    }

    /// Send a message, and return its id. The required hook is free, so `hook` gets all attached coins.
    function dispatch(uint32 destination, bytes32 recipient, bytes calldata body, bytes calldata metadata, address hook)
        public
        payable
        returns (bytes32 id)
    {
        bytes memory message = nextMessage(destination, recipient, body);
        id = keccak256(message);
        nonce++;
        latestDispatchedId = id;
        emit Dispatch(msg.sender, destination, recipient, message);
        emit DispatchId(id);
        requiredHook().postDispatch(metadata, message);
        hookOrDefault(hook).postDispatch{value: msg.value}(metadata, message);

        // The adapter's own limits come last, so that a call that Hyperlane rejects has Hyperlane's reason.
        uint256 gas = jobGas(metadata);
        checkLimits(body.length, gas);
        post(destinationOf(destination), id, abi.encodePacked(uint64(gas), message), 0, gas + OVERHEAD_GAS, 1);
    }

    /// Return the gas of a message's job.
    function jobGas(bytes calldata metadata) internal pure virtual returns (uint256 gas) {
        gas = requestedGas(metadata);
        // A router names zero gas until its owner has called `setDestinationGas`.
        if (gas == 0) gas = DEFAULT_GAS;
    }

    /// A domain is a chain id. Chain ids that do not fit 32 bits give domains from 1.
    function firstId() internal view override returns (uint256) {
        uint256 first = firstChainId();
        return first <= type(uint32).max - 32 ? first : 1;
    }

    function nextMessage(uint32 destination, bytes32 recipient, bytes calldata body) private view returns (bytes memory) {
        return abi.encodePacked(VERSION, nonce, localDomain(), uint256(uint160(msg.sender)), destination, recipient, body);
    }

    function hookOrDefault(address hook) private view returns (IHyperlaneHook) {
        return hook == address(0) ? defaultHook() : IHyperlaneHook(hook);
    }
}
