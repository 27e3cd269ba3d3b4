// SPDX-License-Identifier: MIT
pragma solidity ^0.8.26;

import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ERC1363} from "@openzeppelin/contracts/token/ERC20/extensions/ERC1363.sol";
import {ERC20Crosschain} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Crosschain.sol";
import {ERC20FlashMint} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20FlashMint.sol";
import {ERC20TransferAuthorization} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20TransferAuthorization.sol";
import {ERC20Bridgeable} from "@openzeppelin/contracts/token/ERC20/extensions/draft-ERC20Bridgeable.sol";
import {ERC20TemporaryApproval} from "@openzeppelin/contracts/token/ERC20/extensions/draft-ERC20TemporaryApproval.sol";
import {CrosschainLinked} from "@openzeppelin/contracts/crosschain/CrosschainLinked.sol";
import {EIP712} from "@openzeppelin/contracts/utils/cryptography/EIP712.sol";
import {GuardedShardERC20} from "shardnet-kit/contracts/tokens/GuardedShardERC20.sol";

// These tokens have the extensions that `Extended` and the guide's pattern lack.

abstract contract Mintable is GuardedShardERC20 {
    constructor() ERC20("Other", "OTH") {}

    function mint(address to, uint256 amount) external {
        _mint(to, amount);
    }
}

contract Lending is Mintable, ERC1363, ERC20FlashMint {}

contract Signing is Mintable, ERC20TransferAuthorization, ERC20TemporaryApproval {
    constructor() EIP712("Other", "1") {}

    function allowance(address owner, address spender) public view override(ERC20, ERC20TemporaryApproval) returns (uint256) {
        return super.allowance(owner, spender);
    }

    function _spendAllowance(address owner, address spender, uint256 value) internal override(ERC20, ERC20TemporaryApproval) {
        super._spendAllowance(owner, spender, value);
    }
}

contract Bridged is Mintable, ERC20Bridgeable, ERC20Crosschain {
    constructor() CrosschainLinked(new Link[](0)) {}

    function _checkTokenBridge(address) internal override {}
}

/// Sends a flash loan to shard 1, and repays it from what it holds.
contract Borrower {
    function borrow(Lending token, uint256 amount) external payable {
        token.approve(address(token), amount);
        (bool success, bytes memory output) =
            address(token).call(abi.encodeWithSelector(token.flashLoan.selector, this, token, amount, ""));
        if (!success) assembly { revert(add(output, 32), mload(output)) }
    }

    function onFlashLoan(address, Lending token, uint256 amount, uint256, bytes calldata) external returns (bytes32) {
        token.sendTo{value: address(this).balance}(1, tx.origin, amount);
        return keccak256("ERC3156FlashBorrower.onFlashLoan");
    }
}
