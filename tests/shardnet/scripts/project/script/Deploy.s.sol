// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {Box, Branching, Factory, Linked, Mock, OnlyOn, Proxy} from "../src/Box.sol";
import {Box as OtherBox} from "../src/other/Box.sol";

interface Vm {
    function broadcast() external;
    function createSelectFork(string calldata url) external returns (uint256);
    function envString(string calldata name) external view returns (string memory);
    function envUint(string calldata name) external view returns (uint256);
    function signAndAttachDelegation(address implementation, uint256 key) external;
    function sleep(uint256 milliseconds) external;
    function startBroadcast() external;
    function startBroadcast(uint256 key) external;
    function toString(uint256 value) external returns (string memory);
}

Vm constant vm = Vm(address(uint160(uint256(keccak256("hevm cheat code")))));

contract Deploy {
    modifier broadcasting() {
        vm.startBroadcast();
        _;
    }

    function run() external broadcasting {
        if (block.chainid == 1 || block.chainid == 8453 || block.chainid == 42_161) new Box{value: 5}("real");
        else new Mock();
    }

    function boxes(string[] calldata labels) external broadcasting returns (uint256 count) {
        for (; count < labels.length; count++) new Box(labels[count]);
    }

    function withKey() external {
        vm.startBroadcast(vm.envUint("DEPLOYER_KEY"));
        new Box(vm.envString("LABEL"));
    }

    function leaking() external {
        vm.toString(vm.envUint("REAL_KEY"));
        vm.startBroadcast(vm.envUint("REAL_KEY"));
        new Box{value: 1}("");
    }

    function proxied() external broadcasting {
        Box(address(new Proxy(address(new Box("implementation"))))).setLabel("proxy");
    }

    function relabel(Box box, string calldata label) external broadcasting {
        new Mock();
        box.setLabel(label);
    }

    function onlyOn() external broadcasting { new OnlyOn(block.chainid); }

    function branching() external broadcasting { new Branching(); }

    function endless() external { vm.sleep(1e9); }

    function delegating() external {
        vm.startBroadcast(1);
        Box box = new Box("");
        vm.signAndAttachDelegation(address(box), 2);
        box.setLabel("delegated");
    }

    function forking(string[] calldata urls) external {
        for (uint256 i; i < urls.length; i++) {
            vm.createSelectFork(urls[i]);
            vm.broadcast();
            if (block.chainid == 1) new Box("real");
            else new Mock();
        }
    }
}

contract DeployMany {
    function run() external {
        vm.startBroadcast();
        new Linked();
        new Box{salt: "salt"}("salted");
        new OtherBox();
        Factory factory = new Factory();
        factory.create();
        factory.tryInVain();
    }
}
