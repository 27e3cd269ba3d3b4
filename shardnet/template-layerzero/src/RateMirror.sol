// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {MessagingFee, OApp, Origin} from "@layerzerolabs/oapp-evm/contracts/oapp/OApp.sol";
import {OptionsBuilder} from "@layerzerolabs/oapp-evm/contracts/oapp/libs/OptionsBuilder.sol";
import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";

/// Publishes an exchange rate to its peers on other chains.
contract RateMirror is OApp {
    uint128 private constant RECEIVE_GAS = 100_000;

    bool public paused;
    /// The newest rate from each endpoint id, and the nonce of its message.
    mapping(uint32 => uint256) public rateFrom;
    mapping(uint32 => uint64) public nonceFrom;

    error Paused();

    constructor(address endpoint_, address owner_) OApp(endpoint_, owner_) Ownable(owner_) {}

    /// While the mirror is paused, incoming messages fail. Anybody can retry them later.
    function setPaused(bool isPaused) external onlyOwner {
        paused = isPaused;
    }

    /// Return the fee of `publish`, in wei.
    function quote(uint32 eid) external view returns (uint256) {
        return _quote(eid, abi.encode(0), options(), false).nativeFee;
    }

    function publish(uint32 eid, uint256 rate) external payable onlyOwner {
        _lzSend(eid, abi.encode(rate), options(), MessagingFee(msg.value, 0), msg.sender);
    }

    function _lzReceive(Origin calldata origin, bytes32, bytes calldata message, address, bytes calldata) internal override {
        if (paused) revert Paused();
        // LayerZero may run messages in any order. Without the next line, an old rate could overwrite a newer one.
        if (origin.nonce < nonceFrom[origin.srcEid]) return;
        nonceFrom[origin.srcEid] = origin.nonce;
        rateFrom[origin.srcEid] = abi.decode(message, (uint256));
    }

    function options() private pure returns (bytes memory) {
        return OptionsBuilder.addExecutorLzReceiveOption(OptionsBuilder.newOptions(), RECEIVE_GAS, 0);
    }
}
