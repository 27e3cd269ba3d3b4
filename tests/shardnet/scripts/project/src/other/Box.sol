// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

/// Shares its name and its file's name with another contract.
contract Box {
    bool public constant isOther = true;
}
