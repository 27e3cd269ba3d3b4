// SPDX-License-Identifier: MIT
pragma solidity ^0.8.26;

// Small LayerZero applications with ordering bugs. They know nothing of shardnet.
import {MessagingFee, OApp, Origin} from "@layerzerolabs/oapp-evm/contracts/oapp/OApp.sol";
import {OFTComposeMsgCodec} from "@layerzerolabs/oft-evm/contracts/libs/OFTComposeMsgCodec.sol";
import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";
import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";

/// Copies a rate to another chain. An old rate overwrites a newer one, unless `ignoresOld`.
contract RateMirror is OApp {
    bool private immutable ignoresOld;
    bool public paused;
    uint256 public rate;
    uint64 public newest;

    error Paused();

    constructor(address endpoint, address owner, bool ignoresOld_) OApp(endpoint, owner) Ownable(owner) {
        ignoresOld = ignoresOld_;
    }

    function pause(bool isOn) external onlyOwner {
        paused = isOn;
    }

    function publish(uint32 eid, uint256 value, bytes calldata options) external payable onlyOwner {
        rate = value;
        _lzSend(eid, abi.encode(value), options, MessagingFee(msg.value, 0), msg.sender);
    }

    function _lzReceive(Origin calldata origin, bytes32, bytes calldata message, address, bytes calldata) internal override {
        if (paused) revert Paused();
        if (ignoresOld && origin.nonce < newest) return;
        newest = origin.nonce;
        rate = abi.decode(message, (uint256));
    }
}

/// Credits deposits that arrive with a compose call. It wrongly credits the growth of its balance, and not the message's amount.
contract Deposits {
    address private immutable endpoint;
    IERC20 private immutable token;
    uint256 private seen;
    mapping(address => uint256) public credit;

    constructor(address endpoint_, IERC20 token_) {
        endpoint = endpoint_;
        token = token_;
    }

    function lzCompose(address from, bytes32, bytes calldata message, address, bytes calldata) external payable {
        require(msg.sender == endpoint && from == address(token), "not the token's compose call");
        uint256 balance = token.balanceOf(address(this));
        credit[address(uint160(uint256(OFTComposeMsgCodec.composeFrom(message))))] += balance - seen;
        seen = balance;
    }
}
