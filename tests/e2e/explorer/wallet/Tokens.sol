// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {ERC20Permit} from "@openzeppelin/contracts/token/ERC20/extensions/ERC20Permit.sol";
import {ShardERC20} from "shardnet-kit/contracts/tokens/ShardERC20.sol";

/// Has six decimals. Its code differs between shards, because `ERC20Permit` holds the chain id as an immutable.
contract Dollar is ShardERC20, ERC20Permit {
    constructor(string memory text, address holder) ERC20(text, text) ERC20Permit("Dollar") {
        if (thisShard() == 0) _mint(holder, 1000e6);
    }

    function decimals() public pure override returns (uint8) {
        return 6;
    }
}

/// Knows nothing of shards.
contract Plain is ERC20 {
    constructor(address holder) ERC20("Plain", "PLN") {
        _mint(holder, 1000 ether);
    }
}

/// Looks like a token that crosses, but keeps the fee and moves nothing.
contract Pretender is ERC20 {
    mapping(uint32 => uint256) public sent;
    mapping(uint32 => uint256) public arrived;
    mapping(uint32 => uint256) public returned;
    uint256 private immutable fee;

    constructor(address holder, uint256 quote) ERC20("Pretender", "PRT") {
        _mint(holder, 1000 ether);
        fee = quote;
    }

    function quoteTo(uint32) external view returns (uint256) {
        return fee;
    }

    function sendTo(uint32, address, uint256) external payable {}

    function transfer(address, uint256) public pure override returns (bool) {
        return false;
    }
}

/// Changes its decimals, and so the meaning of an amount.
contract Fickle is ERC20 {
    uint8 private places = 6;

    constructor(address holder) ERC20("Fickle", "FKL") {
        _mint(holder, 1000 ether);
    }

    function decimals() public view override returns (uint8) {
        return places;
    }

    function change() external {
        places = 18;
    }
}

/// Its functions depend on the time since its deployment.
contract Meter {
    uint256 private immutable start = block.timestamp;
    uint256 public ticks;
    uint256 public lastTick;

    function tick() public {
        if (block.timestamp < start + 1 hours) return;
        ticks += 1;
        lastTick = block.timestamp;
    }

    function within(uint256 hoursMax) external {
        require(block.timestamp < start + hoursMax * 1 hours, "too late");
        lastTick = block.timestamp;
    }

    function isCaller(address account) external view returns (bool) { return account == msg.sender; }

    function hasTicked(uint256 times) external view returns (bool) { return ticks >= times; }

    receive() external payable { tick(); }
}
