// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

// Imported so that they are compiled.
import {IMover} from "shardnet-kit/contracts/IMover.sol";
import {IStaking} from "shardnet-kit/contracts/IStaking.sol";
