"""The steps of execution. Native code and the host both run steps, and each step returns the next one."""

from enum import IntEnum


class Step(IntEnum):
    """The next thing to do. Native code runs the steps before `FINISHED`, and returns the others to the host as requests."""

    BLAKE2_ROUNDS = -1
    """Run a slice of BLAKE2b's rounds. It is the only step that belongs to no message."""
    INTERPRET = 0
    """Go on with the current frame's code. It is the only false step, so a function that may fail returns it for success."""
    INSTRUCTION = 1
    """Run the instruction at which the main loop has stopped."""
    START = 2
    REPEAT = 3
    """Run the step again that made the last request. The host has supplied what it lacked."""
    RETURN = 4
    """The frame's code has ended without an error. A creation still has to store its code."""
    CREATION_REFUSED = 5
    CREATION_COLLIDED = 6
    CREATION_BEGUN = 7

    # The ways in which a frame ends.
    SUCCESS = 8
    REVERT = 9
    OUT_OF_GAS = 10
    INVALID_INSTRUCTION = 11
    INVALID_JUMP = 12
    STACK_UNDERFLOW = 13
    STACK_OVERFLOW = 14
    WRITE_PROTECTION = 15
    OUT_OF_BOUNDS_READ = 16
    RESERVED_CODE = 17
    INVALID_PRECOMPILE_INPUT = 18
    CODE_TOO_LARGE = 19
    INIT_CODE_TOO_LARGE = 20

    FINISHED = 21
    """The outermost frame has ended."""
    LIMIT = 22
    """A region of the arena is full. The reference engine must run the message."""
    PAUSE = 23
    """Let the host check its time limit, and let other threads run."""
    READ_CODE = 24
    READ_CODE_SIZE = 25
    READ_BALANCE = 26
    READ_SLOT = 27
    READ_BLOCK_HASH = 28
    BEGIN_CALL = 29
    """Transfer the new frame's value, touch its account, and run its precompile if it has one."""
    BEGIN_CREATION = 30
    STORE_CODE = 31
    SELF_DESTRUCT = 32
    PRIVILEGED_INSTRUCTION = 33
    UNDO = 34
    """Undo the host's changes for a frame that has failed."""
    NOTE_BLOCK_READ = 35
    """Tell the host that the current frame has read a value of its block. The instruction has already run."""
    NOTE_BALANCE_READ = 36
    """Tell the host that BALANCE has read an account. The instruction has already run."""
