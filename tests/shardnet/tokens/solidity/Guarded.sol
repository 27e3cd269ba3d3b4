// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ERC20} from "@openzeppelin/contracts/token/ERC20/ERC20.sol";
import {Clones} from "@openzeppelin/contracts/proxy/Clones.sol";
import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";
import {ShardApp} from "shardnet-kit/contracts/ShardApp.sol";
import {TwinGuard} from "shardnet-kit/contracts/TwinGuard.sol";
import {ShardERC20} from "shardnet-kit/contracts/tokens/ShardERC20.sol";

/// Takes the deterministic deployer for its owner.
contract Careless is ShardApp, TwinGuard {
    address public owner = msg.sender;
}

/// Counts the calls of its twins.
contract Pinged is ShardApp {
    uint256 public count;

    function ping() external onlyTwin {
        count++;
    }

    function send(uint32 shard, bool wantsResult) external payable {
        bytes memory data = abi.encodeCall(this.ping, ());
        if (wantsResult) callShardWithCallback(shard, address(this), data, 0, msg.value, 100_000, 100_000);
        else callShard(shard, address(this), data, 0, msg.value, 100_000);
    }
}

/// Sends anything to its own address on shard 0.
contract FalseTwin {
    function forge(bytes calldata data) external payable {
        OUTBOX.send{value: msg.value}(0, address(this), 0, 300_000, msg.sender, data);
    }
}

contract Salted is Pinged, TwinGuard {
    constructor(uint256) {}

    function _isTwinCreator(address) internal pure override returns (bool) {
        return true;
    }
}

contract Factory {
    address public last;

    function createPlainly() external {
        last = address(new Careless());
    }

    function clone(address implementation) external {
        last = Clones.clone(implementation);
    }

    function createWithSalt(uint256 argument) external {
        last = address(new Salted{salt: 0}(argument));
    }
}

/// A token whose burns can be inexact, and whose `totalSupply` can hide that.
contract Skewed is ShardERC20 {
    enum Burn { Exact, WithFee, WithSurcharge, Reversed }

    Burn private burn;
    bool private hidesSupply;

    constructor(address holder) ERC20("Skewed", "SKW") {
        if (thisShard() == 0) _mint(holder, 1000);
    }

    function skew(Burn burn_, bool hidesSupply_) external {
        burn = burn_;
        hidesSupply = hidesSupply_;
    }

    function totalSupply() public view override returns (uint256) {
        return hidesSupply ? 1000 : super.totalSupply();
    }

    function _update(address from, address to, uint256 value) internal override {
        if (to != address(0) || burn == Burn.Exact) return super._update(from, to, value);
        if (burn == Burn.Reversed) return super._update(to, from, value);
        if (burn == Burn.WithSurcharge) return super._update(from, to, value + 5);
        super._update(from, address(this), 5);
        super._update(from, to, value - 5);
    }
}

/// A token that trusts every creator. Plain creations by one account give different ones the same address.
contract Unguarded is ShardERC20 {
    uint8 private immutable places;

    constructor(string memory name_, string memory symbol_, uint8 places_) ERC20(name_, symbol_) {
        places = places_;
        _mint(msg.sender, 10 * 10 ** places_);
    }

    function name() public view override returns (string memory text) {
        text = super.name();
        require(bytes(text).length != 0);
    }

    function decimals() public view override returns (uint8) {
        return places;
    }

    function _isTwinCreator(address) internal pure override returns (bool) {
        return true;
    }
}
