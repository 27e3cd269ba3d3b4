// SPDX-License-Identifier: MIT
pragma solidity ^0.8.22;

error Refused();
error TooLarge(uint256 given);

library Checks {
    function positive(uint256 x) internal pure {
        require(x > 0, "zero"); // fails: viaLibrary(0)
    }

    function small(uint256 x) internal pure returns (uint256) {
        if (x > 9) revert TooLarge(x); // fails: viaLibrary(10)
        return x;
    }
}

abstract contract Base {
    uint256 public total;

    modifier atLeastThree(uint256 x) {
        require(x >= 3, "below three"); // fails: guarded(1) guardedToo(1)
        _;
    }

    modifier notFour(uint256 x) {
        if (x == 4) revert Refused(); // fails: guarded(4)
        _;
    }

    function inherited(uint256 x) external {
        require(x > 100, "too small"); // fails: inherited(1)
        total += x;
    }

    function hook(uint256 x) internal virtual {
        require(x != 1, "one"); // fails: overridden(1)
        total = x;
    }
}

// Its functions are not part of Failing, so they must not cast doubt on Failing's lines.
contract Unrelated is Base {
    function deposit(uint256 x) external pure {
        require(x > 100, "too small");
        unused(x);
    }
}

function unused(uint256 x) pure {
    require(x > 100, "too small");
}
