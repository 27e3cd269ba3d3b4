// SPDX-License-Identifier: MIT
pragma solidity ^0.8.28;

import {DESTINATION_AT, OVERHEAD_GAS, REFUND_AT, SENDER_AT, accountAt, field, requestedGas} from "./Formats.sol";
import {IMailboxState} from "./Interfaces.sol";
import {StandardHook} from "./StandardHook.sol";

/// The default hook. It charges a fixed price for a message's gas, and refunds the excess. It is its own gas oracle.
contract HyperlaneGasPaymaster is StandardHook {
    uint8 public constant hookType = 4;
    uint128 private constant WEI_PER_GAS = 1 gwei;
    /// An exchange rate of one, with ten decimals.
    uint128 private constant PARITY = 1e10;

    event GasPayment(bytes32 indexed messageId, uint32 indexed destinationDomain, uint256 gasAmount, uint256 payment);

    function quoteDispatch(bytes calldata metadata, bytes calldata message) external view returns (uint256) {
        (uint32 domain, uint256 gas) = purchaseOf(metadata, message);
        return quoteGasPayment(domain, gas);
    }

    function postDispatch(bytes calldata metadata, bytes calldata message) external payable {
        (uint32 domain, uint256 gas) = purchaseOf(metadata, message);
        address refundTo = accountAt(message, SENDER_AT);
        if (metadata.length >= REFUND_AT + 20) refundTo = address(uint160(field(metadata, REFUND_AT, 20)));
        payForGas(keccak256(message), domain, gas, refundTo);
    }

    /// Charge for `gas`, without an overhead. This does not change the message's job.
    function payForGas(bytes32 id, uint32 domain, uint256 gas, address refundTo) public payable {
        uint256 fee = quoteGasPayment(domain, gas);
        if (msg.value < fee) revert("IGP: insufficient interchain gas payment");
        if (msg.value > fee) {
            if (refundTo == address(0)) revert("no refund address");
            pay(refundTo, msg.value - fee);
        }
        emit GasPayment(id, domain, gas, fee);
    }

    /// Move the collected fees to the mailbox's pool.
    function claim() external {
        pay(adapter, address(this).balance);
    }

    function beneficiary() external view returns (address) {
        return adapter;
    }

    function quoteGasPayment(uint32 domain, uint256 gas) public view returns (uint256) {
        (uint256 rate, uint256 price) = getExchangeRateAndGasPrice(domain);
        return gas * price * rate / PARITY;
    }

    function getExchangeRateAndGasPrice(uint32 domain) public view returns (uint128 tokenExchangeRate, uint128 gasPrice) {
        if (IMailboxState(adapter).isRemoteDomain(domain)) return (PARITY, WEI_PER_GAS);
        revert(string.concat("Configured IGP doesn't support domain ", decimal(domain)));
    }

    function destinationGasConfigs(uint32 domain) public view returns (address gasOracle, uint96 gasOverhead) {
        if (IMailboxState(adapter).isRemoteDomain(domain)) return (address(this), OVERHEAD_GAS);
    }

    function destinationGasLimit(uint32 domain, uint256 gas) public view returns (uint256) {
        (, uint256 overhead) = destinationGasConfigs(domain);
        return gas + overhead;
    }

    /// Return the destination of a message, and the gas that its sender must pay for.
    function purchaseOf(bytes calldata metadata, bytes calldata message) private view returns (uint32 domain, uint256 gas) {
        checkVariant(metadata);
        domain = uint32(field(message, DESTINATION_AT, 4));
        gas = destinationGasLimit(domain, requestedGas(metadata));
    }

    function pay(address to, uint256 amount) private {
        (bool isPaid,) = to.call{value: amount}("");
        if (!isPaid) revert("Address: unable to send value, recipient may have reverted");
    }

    function decimal(uint32 number) private pure returns (string memory digits) {
        do {
            digits = string(abi.encodePacked(uint8(bytes1("0")) + uint8(number % 10), digits));
            number /= 10;
        } while (number != 0);
    }
}
