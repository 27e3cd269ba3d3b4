// SPDX-License-Identifier: MIT
pragma solidity >=0.8.22 <0.10.0;

import {cheats} from "../Cheats.sol";

/// Whether a function can use a cheatcode that changes accounts.
/// `Checked`: Solidity reads the size of the cheatcodes' code before each such call, and forge records that.
/// `Unchecked`: the function has only low-level calls, which leave no record.
enum Cheating { None, Checked, Unchecked }

/// Searches a function's code for cheatcodes that change accounts. Forge does not record which cheatcode a contract has called.
/// The search follows every constant that may be a jump's destination, so it can find too much.
library CodePaths {
    uint8 private constant SUB = 0x03;
    uint8 private constant LT = 0x10;
    uint8 private constant GT = 0x11;
    uint8 private constant EQ = 0x14;
    uint8 private constant ISZERO = 0x15;
    uint8 private constant CALLDATASIZE = 0x36;
    uint8 private constant EXTCODESIZE = 0x3b;
    uint8 private constant JUMP = 0x56;
    uint8 private constant JUMPI = 0x57;
    uint8 private constant JUMPDEST = 0x5b;
    uint8 private constant DUP2 = 0x81;
    uint8 private constant RETURN = 0xf3;
    uint8 private constant REVERT = 0xfd;

    /// Search all code that can run from the offset `entry` on.
    function search(bytes memory code, uint256 entry) internal pure returns (Cheating) {
        uint256 tagSize = tagSizeOf(code);
        uint256[9] memory changers = changingSelectors();
        // The pending offsets form a stack, three bytes each. Visited destinations are erased from `code`.
        bytes memory pending = abi.encodePacked(uint24(entry));
        bool hasChanger;
        bool hasAddress;
        bool hasCheck;
        for (uint256 offset; pending.length != 0;) {
            assembly ("memory-safe") {
                offset := and(mload(add(pending, mload(pending))), 0xffffff)
                mstore(pending, sub(mload(pending), 3))
            }
            while (offset < code.length) {
                (uint8 opcode, uint256 value, uint256 next) = instructionAt(code, offset);
                if (opcode == 0 || opcode == JUMP || opcode == RETURN || opcode >= REVERT) break;
                if (opcode == EXTCODESIZE) hasCheck = true;
                if (next - offset == tagSize && value < code.length && uint8(code[value]) == JUMPDEST) {
                    code[value] = 0;
                    pending = abi.encodePacked(pending, uint24(value + 1));
                } else if (value > 0xffffff) {
                    hasAddress = hasAddress || uint160(value) == uint160(address(cheats));
                    value = odd(value);
                    for (uint256 i; i < changers.length; i++) hasChanger = hasChanger || value == changers[i];
                }
                offset = next;
            }
        }
        return !hasChanger ? Cheating.None : hasAddress && !hasCheck ? Cheating.Unchecked : Cheating.Checked;
    }

    /// Return the offset at which Solidity's dispatcher continues for `selector`, or zero if that is unknown.
    /// The selector of a call without one is zero.
    function entryOf(bytes memory code, uint32 selector) internal pure returns (uint256 fallbackEntry) {
        if (selector != 0 && selector <= 0xffff) return 0;
        uint256 pushed;
        for (uint256 offset; offset < code.length;) {
            (uint8 opcode, uint256 value, uint256 next) = instructionAt(code, offset);
            (uint8 following,,) = instructionAt(code, next);
            // The dispatcher tests `calldatasize < 4`, which the optimizer may turn into `calldatasize > 3`.
            if (opcode == CALLDATASIZE && (following == LT || (following == GT && pushed == 3)) && fallbackEntry == 0) {
                bool isTrueIfShort = following == LT;
                (following,,) = instructionAt(code, next + 1);
                fallbackEntry = following == ISZERO ? branch(code, next + 2, !isTrueIfShort) : branch(code, next + 1, isTrueIfShort);
                if (selector == 0) break;
            } else if (value == selector && selector != 0 && following != GT) {
                if (following == DUP2) (following,,) = instructionAt(code, ++next);
                return following == EQ || following == SUB ? branch(code, next + 1, following == EQ) : 0;
            }
            pushed = value;
            offset = next;
        }
    }

    /// Return the offset that follows the conditional jump at `offset`, or zero if there is no such jump.
    function branch(bytes memory code, uint256 offset, bool isTaken) private pure returns (uint256) {
        (, uint256 destination, uint256 next) = instructionAt(code, offset);
        (uint8 opcode,,) = instructionAt(code, next);
        return opcode != JUMPI ? 0 : isTaken ? destination : next + 1;
    }

    /// Return the size of the instructions that push a destination. Solidity uses one size throughout.
    function tagSizeOf(bytes memory code) private pure returns (uint256 size) {
        for (uint256 offset; offset < code.length; offset += size) {
            (uint8 opcode,, uint256 next) = instructionAt(code, offset);
            if ((opcode == JUMP || opcode == JUMPI) && size > 1) break;
            size = next - offset;
        }
    }

    /// Return the instruction at `offset`, the value that it pushes, and the offset of the next one.
    function instructionAt(bytes memory code, uint256 offset) private pure returns (uint8 opcode, uint256 value, uint256 next) {
        assembly ("memory-safe") {
            opcode := byte(0, mload(add(add(code, 32), offset)))
            next := add(offset, 1)
            if eq(shr(5, opcode), 3) {
                value := shr(shl(3, sub(0x7f, opcode)), mload(add(add(code, 32), next)))
                next := add(next, sub(opcode, 0x5f))
            }
        }
    }

    function changingSelectors() private pure returns (uint256[9] memory selectors) {
        string[9] memory signatures = [
            "deal(address,uint256)", "store(address,bytes32,bytes32)", "etch(address,bytes)", "setNonce(address,uint64)",
            "setNonceUnsafe(address,uint64)", "resetNonce(address)", "cloneAccount(address,address)", "copyStorage(address,address)",
            "loadAllocs(string)"
        ];
        for (uint256 i; i < signatures.length; i++) selectors[i] = odd(uint32(bytes4(keccak256(bytes(signatures[i])))));
    }

    /// Return `value` without its trailing zero bits. The compiler shifts a selector by any number of them.
    function odd(uint256 value) private pure returns (uint256) {
        return value / (value & (~value + 1));
    }
}
