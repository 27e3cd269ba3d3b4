// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// This file keeps its released names.
import {cheats} from "./Cheats.sol";
import {Forge} from "./relay/Forge.sol";
