// SPDX-License-Identifier: MIT
pragma solidity ^0.8.26;

// The published contracts are abstract. These add only a constructor.
import {OFT} from "@layerzerolabs/oft-evm/contracts/OFT.sol";
import {Ownable} from "@openzeppelin/contracts/access/Ownable.sol";
import {CrosschainLinked} from "@openzeppelin/contracts/crosschain/CrosschainLinked.sol";
import {BridgeERC20} from "@openzeppelin/contracts/crosschain/bridges/BridgeERC20.sol";
import {ERC20, IERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ERC20Crosschain} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Crosschain.sol";
import {ERC4626} from "@openzeppelin/contracts/token/ERC20/extensions/ERC4626.sol";

contract OmniToken is OFT {
    constructor(address endpoint, address owner) OFT("Omni", "OMNI", endpoint, owner) Ownable(owner) {
        _mint(owner, 100 ether);
    }
}

contract PlainToken is ERC20 {
    constructor(address owner) ERC20("Plain", "PLN") {
        _mint(owner, 100 ether);
    }
}

contract YieldVault is ERC4626 {
    constructor(IERC20 token) ERC20("Vault", "VLT") ERC4626(token) {}
}

contract Lockbox is BridgeERC20 {
    constructor(IERC20 token, Link[] memory links) BridgeERC20(token) CrosschainLinked(links) {}
}

contract WrappedToken is ERC20Crosschain {
    constructor(Link[] memory links) ERC20("Wrapped", "WPLN") CrosschainLinked(links) {}
}
