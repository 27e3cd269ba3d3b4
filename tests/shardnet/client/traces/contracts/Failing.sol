// SPDX-License-Identifier: MIT
pragma solidity ^0.8.22;

import {Base, Checks, Refused, TooLarge} from "./Base.sol";

// Each "fails" comment lists the calls that revert on its line. Many functions are alike, so that the optimizer shares their code.
contract Failing is Base {
    uint256[] private list;
    uint256 private other;

    function deposit(uint256 x) external {
        require(x > 100, "too small"); // fails: deposit(1)
        total += x;
    }

    function withdraw(uint256 x) external {
        require(x <= total, "too much"); // fails: withdraw(1)
        total -= x;
    }

    function several(uint256 x) external {
        require(x != 1, "same"); // fails: several(1)
        require(x != 2, "same"); // fails: several(2)
        require(x != 3); // fails: several(3)
        require(x != 4); // fails: several(4)
        require(x != 5 && x != 6, "a text that is longer than a single word of memory"); // fails: several(5) several(6)
        other = x;
    }

    function custom(uint256 x) external {
        if (x == 1) revert Refused(); // fails: custom(1)
        if (x == 2) revert Refused(); // fails: custom(2)
        if (x == 3) {
            revert TooLarge(x); // fails: custom(3)
        }
        if (x == 4) {
            other = 1;
            revert TooLarge(x); // fails: custom(4)
        }
        if (x == 5) {
            revert("five"); // fails: custom(5)
        } else if (x == 6) {
            revert("six"); // fails: custom(6)
        }
        revert Refused(); // fails: custom(7)
    }

    function always(uint256) external pure {
        revert("always"); // fails: always(0)
    }

    function panics(uint256 x) external {
        assert(x != 1); // fails: panics(1)
        assert(x != 2); // fails: panics(2)
        other = 100 / (x - 3); // fails: panics(3) panics(0)
        other = x - 5; // fails: panics(4)
        other = 7 % (x - 5); // fails: panics(5)
        if (x == 6) list.pop(); // fails: panics(6)
        other = list[x]; // fails: panics(7)
    }

    function subtract(uint256 x) external {
        other = 1;
        total -= x; // fails: subtract(1)
    }

    function subtractToo(uint256 x) external {
        other = 2;
        total -= x; // fails: subtractToo(1)
    }

    function guarded(uint256 x) external atLeastThree(x) notFour(x) {
        require(x != 5, "five"); // fails: guarded(5)
        other = x;
    }

    function guardedToo(uint256 x) external atLeastThree(x) {
        require(x != 5, "five"); // fails: guardedToo(5)
        total = x;
    }

    function viaLibrary(uint256 x) external {
        Checks.positive(x); // calls: viaLibrary(0)
        other = Checks.small(x); // calls: viaLibrary(10)
    }

    function overridden(uint256 x) external {
        hook(x); // calls: overridden(2) overridden(1)
    }

    function hook(uint256 x) internal override {
        require(x != 2, "two"); // fails: overridden(2)
        super.hook(x); // calls: overridden(1)
    }

    function nested(uint256 x) external {
        check(x); // calls: nested(7)
        check(x + 1); // calls: nested(6)
        require(x != 8, "eight"); // fails: nested(8)
    }

    function check(uint256 x) private {
        require(x != 7, "seven"); // fails: nested(7) nested(6) looping(9)
        other += x;
    }

    function looping(uint256 x) external {
        for (uint256 i = 0; i < x; i++) {
            check(i); // calls: looping(9)
        }
        require(x != 3, "three"); // fails: looping(3)
    }

    function same(uint256 x) external pure {
        require(x > 0, "zero"); // fails: same(0)
    }

    function sameToo(uint256 x) external pure {
        require(x > 0, "zero"); // fails: sameToo(0)
    }

    function viaSame(uint256 x) external {
        if (x < 5) left(x); // calls: viaSame(0)
        else right(x - 5); // calls: viaSame(5)
        left(x + 1);
        right(x + 2);
        other = 3;
    }

    function left(uint256 x) private view {
        require(x > other, "low"); // fails: viaSame(0)
    }

    function right(uint256 x) private view {
        require(x > other, "low"); // fails: viaSame(5)
    }

    function branches(uint256 x) external {
        if (x > 5) {
            other = 1;
            if (x == 7) total = 1;
            require(x == 0, "branch"); // fails: branches(6) branches(7)
        } else {
            other = 2;
            if (x == 2) total = 2;
            require(x == 0, "branch"); // fails: branches(1) branches(2)
        }
    }

    function inAssembly(uint256 x) external pure {
        assembly ("memory-safe") {
            if eq(x, 1) { revert(0, 0) } // fails: inAssembly(1)
            if eq(x, 2) { revert(0, 0) } // fails: inAssembly(2)
        }
    }

    function forward(uint256 x) external {
        Failing(address(uint160(x))).deposit(101);
    }

    function endings(uint256 x) external {
        if (x == 1) revert(); // fails: endings(1)
        if (x == 2) {
            revert(); // fails: endings(2)
        }
        bool isLarge = x > 3;
        other = 5;
        require(isLarge, "flag"); // fails: endings(3)
        require( // fails: endings(4)
            x != 4,
            "revert; if { // not code"
        );
        total += x;
        revert(); // fails: endings(5)
    }

    function afterCheck(uint256 x) external pure {
        require(x != 1, "first"); // fails: afterCheck(1)
        if (x == 2) return;
        revert Refused(); // fails: afterCheck(3)
    }

    function outer(uint256 x) external {
        other = 4;
        if (x == 1) this.deposit(x); // passes on: outer(1)
        if (x == 2) this.several(x); // passes on: outer(2)
        try this.custom(x) {} catch {}
        require(x != 3, "caught"); // fails: outer(3)
    }
}
