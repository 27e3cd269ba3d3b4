// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {MessagingFee} from "../../../layerzero/Types.sol";
import {satelliteOf} from "../../Satellite.sol";
import {pay} from "../Coins.sol";
import {Assignment, headerOf, ILzExecutor, ILzVerifier, Packet, payloadHashOf, VerifierJob} from "../Interfaces.sol";
import {EXECUTOR, hasRole, VERIFIER} from "../Roles.sol";
import {MessageLibrary, UlnConfig} from "./MessageLibrary.sol";
import {WorkerOptions} from "./WorkerOptions.sol";

/// In an application's own choice, zero selects the default.
struct ExecutorConfig {
    uint32 maxMessageSize;
    address executor;
}

/// Plays SendUln302: prices a message by calling the workers that its sender has chosen.
contract LayerZeroSendLibrary is MessageLibrary {
    uint8 public constant messageLibType = 0;
    uint32 private constant EXECUTOR_CONFIG = 1;
    uint32 private constant DEFAULT_MESSAGE_BYTES_MAX = 10_000;

    /// The wei that an application's own worker may withdraw. The fees of satellites stay in the endpoint.
    mapping(address worker => uint256) public fees;

    event ExecutorConfigSet(address oapp, uint32 eid, ExecutorConfig config);
    event DVNFeePaid(address[] requiredDVNs, address[] optionalDVNs, uint256[] fees);
    event ExecutorFeePaid(address executor, uint256 fee);
    event NativeFeeWithdrawn(address worker, address receiver, uint256 amount);

    error LZ_MessageLib_InvalidMessageSize(uint256 actual, uint256 max);
    error LZ_MessageLib_InvalidAmount(uint256 requested, uint256 available);
    /// The configuration names an executor or verifier without code. Place the adapter's own at that address.
    error WorkerNotPlaced(address worker);

    receive() external payable {}

    function quote(Packet memory packet, bytes memory options, bool) external view returns (MessagingFee memory fee) {
        (bytes memory forExecutor, bytes memory forVerifiers) = WorkerOptions.split(options);
        UlnConfig memory config = getUlnConfig(packet.sender, packet.dstEid);
        bytes[] memory groups = WorkerOptions.byVerifier(forVerifiers, verifierCount(config));
        for (uint256 i; i < groups.length; i++) {
            ILzVerifier verifier = ILzVerifier(placed(verifierAt(config, i)));
            fee.nativeFee += verifier.getFee(packet.dstEid, config.confirmations, packet.sender, groups[i]);
        }
        fee.nativeFee += executorOf(packet).getFee(packet.dstEid, packet.sender, packet.message.length, forExecutor);
    }

    /// Give a message to its workers, and return what they charge. The endpoint then pays this library the payout.
    function assign(Packet memory packet, bytes memory options) external returns (Assignment memory result) {
        require(msg.sender == adapter, LZ_MessageLib_OnlyEndpoint());
        (bytes memory forExecutor, bytes memory forVerifiers) = WorkerOptions.split(options);
        ILzExecutor executor = executorOf(packet);
        uint256 fee = executor.assignJob(packet.dstEid, packet.sender, packet.message.length, forExecutor);
        if (charge(result, address(executor), EXECUTOR, fee)) result.executorOptions = forExecutor;
        emit ExecutorFeePaid(address(executor), fee);
        assignVerifiers(result, packet, forVerifiers);
    }

    function withdrawFee(address to, uint256 amount) external {
        require(amount <= fees[msg.sender], LZ_MessageLib_InvalidAmount(amount, fees[msg.sender]));
        fees[msg.sender] -= amount;
        pay(to, amount);
        emit NativeFeeWithdrawn(msg.sender, to, amount);
    }

    function getConfig(uint32 eid, address oapp, uint32 configType) public view override returns (bytes memory) {
        return configType == EXECUTOR_CONFIG ? abi.encode(getExecutorConfig(oapp, eid)) : super.getConfig(eid, oapp, configType);
    }

    /// Return the application's own choice. That of the zero address is the default.
    function executorConfigs(address oapp, uint32 eid) public view returns (uint32 maxMessageSize, address executor) {
        if (oapp == address(0) && isSupportedEid(eid)) return (DEFAULT_MESSAGE_BYTES_MAX, satelliteOf(adapter, EXECUTOR));
        bytes memory stored = chosen(oapp, eid, EXECUTOR_CONFIG);
        if (stored.length != 0) return abi.decode(stored, (uint32, address));
    }

    /// Return the settings that apply to an application.
    function getExecutorConfig(address oapp, uint32 eid) public view returns (ExecutorConfig memory config) {
        (config.maxMessageSize, config.executor) = executorConfigs(address(0), eid);
        (uint32 size, address executor) = executorConfigs(oapp, eid);
        if (size != 0) config.maxMessageSize = size;
        if (executor != address(0)) config.executor = executor;
    }

    function acceptConfig(address oapp, uint32 eid, uint32 configType, bytes memory data) internal override returns (bytes memory) {
        if (configType != EXECUTOR_CONFIG) return super.acceptConfig(oapp, eid, configType, data);
        ExecutorConfig memory config = abi.decode(data, (ExecutorConfig));
        emit ExecutorConfigSet(oapp, eid, config);
        return abi.encode(config);
    }

    function assignVerifiers(Assignment memory result, Packet memory packet, bytes memory entries) private {
        UlnConfig memory config = getUlnConfig(packet.sender, packet.dstEid);
        bytes[] memory options = WorkerOptions.byVerifier(entries, verifierCount(config));
        bytes32 payloadHash = payloadHashOf(packet.guid, packet.message);
        VerifierJob memory job = VerifierJob(packet.dstEid, headerOf(packet), payloadHash, config.confirmations, packet.sender);
        uint256[] memory charged = new uint256[](options.length);
        for (uint256 i; i < options.length; i++) {
            address verifier = placed(verifierAt(config, i));
            charged[i] = ILzVerifier(verifier).assignJob(job, options[i]);
            if (charge(result, verifier, VERIFIER, charged[i])) result.attestations.count++;
        }
        result.attestations.confirmations = config.confirmations;
        emit DVNFeePaid(config.requiredDVNs, config.optionalDVNs, charged);
    }

    /// Add a worker's fee, and return whether that worker is a satellite.
    function charge(Assignment memory result, address worker, uint8 role, uint256 fee) private returns (bool) {
        result.fee += fee;
        if (hasRole(worker, adapter, role)) return true;
        fees[worker] += fee;
        result.payout += fee;
        return false;
    }

    /// Return a packet's executor. Revert if the message is too long for it.
    function executorOf(Packet memory packet) private view returns (ILzExecutor) {
        ExecutorConfig memory config = getExecutorConfig(packet.sender, packet.dstEid);
        uint256 size = packet.message.length;
        require(size <= config.maxMessageSize, LZ_MessageLib_InvalidMessageSize(size, config.maxMessageSize));
        return ILzExecutor(placed(config.executor));
    }

    function placed(address worker) private view returns (address) {
        require(worker.code.length != 0, WorkerNotPlaced(worker));
        return worker;
    }
}
