// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {INBOX} from "../../../IInbox.sol";
import {Request} from "../../Adapter.sol";
import {JobState} from "../../IAdapter.sol";
import {Attempt} from "../../Jobs.sol";
import {ILzReceiver, MessagingParams, MessagingReceipt, Origin} from "../../layerzero/Types.sol";
import {ComposeJobs} from "./ComposeJobs.sol";
import {LAYER_ZERO_PROTOCOL} from "./Modules.sol";
import {Contents, dropsIdOf} from "./protocol/Contents.sol";
import {JobAction, Receiving} from "./protocol/Receiving.sol";
import {Parcel, Sending} from "./protocol/Sending.sol";
import {LayerZeroBlockedLibrary} from "./satellites/LayerZeroBlockedLibrary.sol";
import {LayerZeroExecutor} from "./satellites/LayerZeroExecutor.sol";
import {LayerZeroReceiveLibrary} from "./satellites/LayerZeroReceiveLibrary.sol";
import {LayerZeroSendLibrary} from "./satellites/LayerZeroSendLibrary.sol";
import {LayerZeroVerifier} from "./satellites/LayerZeroVerifier.sol";

/// A LayerZero V2 endpoint between shards that accepts and rejects what the published contracts do (docs/guide/layerzero.md).
///
/// This contract carries messages and keeps their jobs. LayerZero's rules are in the module LayerZeroProtocol, because both would not
/// fit in 24 KiB. A message's native drops are a job of their own, so that they stay paid if its receiver reverts.
contract StrictLayerZeroEndpoint is ComposeJobs {
    using Contents for bytes;

    /// Create the satellites in the order of Roles.sol.
    constructor() {
        // A call to an address without code succeeds, so `lzReceive` would accept any message.
        require(LAYER_ZERO_PROTOCOL.code.length != 0, "the endpoint's module is missing: run `shardnet adapter layerzero --strict`");
        new LayerZeroBlockedLibrary();
        new LayerZeroSendLibrary();
        new LayerZeroReceiveLibrary();
        new LayerZeroExecutor();
        new LayerZeroVerifier();
    }

    function standard() external pure returns (string memory) {
        return "layerzero";
    }

    function eid() external view returns (uint32) {
        return uint32(idOf(INBOX.thisShard()));
    }

    function isSupportedEid(uint32 other) external view returns (bool) {
        return isOtherShard(shardOf(other));
    }

    function send(MessagingParams calldata params, address refundAddress) external payable returns (MessagingReceipt memory receipt) {
        Parcel memory drops;
        Parcel memory message;
        (receipt, drops, message) = abi.decode(runModule(msg.data), (MessagingReceipt, Parcel, Parcel));
        uint32 shard = shardOf(params.dstEid);
        uint256 excess = msg.value - receipt.fee.nativeFee;
        // The refund is not part of the pool.
        reserved += excess;
        if (drops.jobCount != 0) postParcel(shard, drops);
        postParcel(shard, message);
        reserved -= excess;
        runModule(abi.encodeCall(Sending.finishSend, (refundAddress, excess)));
    }

    /// Run a verified message with only the caller's gas and coins, whatever its options say. Revert if it fails.
    function lzReceive(Origin memory origin, address receiver, bytes32 guid, bytes memory message, bytes memory extraData) external payable {
        runModule(msg.data);
        runManually(guid, receiver, abi.encodeCall(ILzReceiver.lzReceive, (origin, guid, message, msg.sender, extraData)));
        emit PacketDelivered(origin, receiver);
    }

    /// Discard a verified message without running it.
    function clear(address oapp, Origin calldata, bytes32, bytes calldata) external {
        discard(oapp);
    }

    /// Discard the first nonce that is not verified.
    function skip(address oapp, uint32, bytes32, uint64) external {
        discard(oapp);
    }

    /// Discard a verified message that a later one has overtaken.
    function burn(address oapp, uint32, bytes32, uint64, bytes32) external {
        discard(oapp);
    }

    function firstId() internal pure override returns (uint256) {
        return 1;
    }

    /// Return the job of an arrived content. The module calls only a view of the receiver, and leaves enough gas to queue the job.
    function accept(bytes32 id, uint32 source, bytes memory content) internal override returns (Request memory) {
        return abi.decode(runModule(abi.encodeCall(Receiving.acceptJob, (id, idOf(source), content))), (Request));
    }

    function isBlocked(bytes32 id) internal view override returns (bool) {
        if (records[id].selector != ILzReceiver.lzReceive.selector) return false;
        bytes memory head = headOf(records[id].source, id, Contents.HEAD_BYTES);
        if (head.has(Contents.HAS_DROPS) && records[dropsIdOf(id)].state != JobState.Done) return true;
        return bytes32(readModule(abi.encodeCall(Receiving.mustWait, (head)))) != 0;
    }

    function deliver(bytes32 id, bytes memory content, Attempt memory terms) internal override {
        if (isCompose(id)) deliverCompose(id, content, terms);
        else deliverArrived(records[id].app, content, terms);
        queueBuffered(id, 0);
    }

    function deliverArrived(address app, bytes memory content, Attempt memory terms) private {
        bytes memory output = runModule(abi.encodeCall(Receiving.startJob, (content, terms.gas)));
        (JobAction action, bytes memory data) = abi.decode(output, (JobAction, bytes));
        if (action == JobAction.Fail) fail(data, terms);
        if (action != JobAction.Discard) callApp(app, data, terms);
        if (action == JobAction.Receive) emit PacketDelivered(content.origin(), app);
    }

    /// Forward the current call to the module, and end the job of the message that it discards.
    function discard(address oapp) private {
        bytes32 guid = bytes32(runModule(msg.data));
        if (!isPending(guid, oapp, ILzReceiver.lzReceive.selector)) return;
        complete(guid);
        emit JobDone(guid);
    }

    function postParcel(uint32 shard, Parcel memory parcel) private {
        post(shard, parcel.id, parcel.content, parcel.value, parcel.gas, parcel.jobCount);
    }
}
