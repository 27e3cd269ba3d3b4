// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {Initializable} from "@openzeppelin/contracts/proxy/utils/Initializable.sol";
import {UUPSUpgradeable} from "@openzeppelin/contracts/proxy/utils/UUPSUpgradeable.sol";

contract Box is Initializable {
    uint256 public value;

    function initialize(uint256 first) external initializer {
        value = first + 1;
    }
}

contract BoxV2 is Box {
    function doubled() external view returns (uint256) {
        return 2 * value;
    }
}

contract BoxV3 is BoxV2 {
    function tripled() external view returns (uint256) {
        return 3 * value;
    }
}

contract OwnBox is Box, UUPSUpgradeable {
    function _authorizeUpgrade(address) internal override {}
}

contract OwnBoxV2 is OwnBox {
    function doubled() external view returns (uint256) {
        return 2 * value;
    }
}
