// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {moreCheats} from "shardnet-kit/contracts/testing/relay/RelayMemo.sol";

address constant BOB = address(0xb0b);

interface Viewed {
    function deal(address account, uint256 balance) external view;
}

interface Further {
    function mockCall(address callee, bytes calldata data, bytes calldata output) external;
    function signAndAttachDelegation(address implementation, uint256 key) external;
}

library Tools {
    function fund() public { cheats.deal(BOB, 1); }
    function place() public { cheats.etch(BOB, hex"00"); }
    function check(uint256 value) public pure { cheats.assertEq(value, 1); }
    function record() public { cheats.deal(BOB, 1); cheats.startStateDiffRecording(); }

    function fundAfterAMove(Actor actor) public {
        actor.move();
        cheats.deal(BOB, 1);
    }

    function fundAtALowLevel() public {
        (bool success,) = address(cheats).call(abi.encodeWithSignature("deal(address,uint256)", BOB, 1));
        require(success);
    }
}

contract Plain {
    function fund() external { cheats.deal(BOB, 1); }
    function name() external { cheats.label(BOB, "Bob"); }
}

/// Writes many slots, and then calls back with little gas and ignores the failure.
contract Notifier {
    uint256[] public values;

    function run(bytes calldata notice) external {
        for (uint256 i; i < 60; i++) values.push(1);
        (bool success,) = msg.sender.call{gas: 30_000}(notice);
        require(!success);
    }
}

contract FundingConstructor is ShardTest {
    constructor() { cheats.deal(BOB, 1); }
}

contract FundingFallback is ShardTest {
    fallback() external { cheats.deal(BOB, 1); }
}

/// Uses only cheatcodes that change no account, although its other functions have such ones.
contract Harmless is ShardTest {
    constructor() { cheats.label(address(this), "Harmless"); }

    function fund() external { cheats.deal(BOB, 1); }

    receive() external payable { cheats.assertTrue(msg.sender != address(0)); }
}

enum Way {
    Library, Etch, LowLevel, AfterAMove, Recording, Constructor, Fallback, Test, LimitedGas, StaticCall, Home, Harmless, Used, Mock,
    Delegation, Notice, StarvedMove
}

contract Actor is ShardTest {
    Way immutable way;
    address immutable test = msg.sender;
    address immutable funding = address(new FundingFallback{salt: 0}());
    Notifier public notifier;
    uint256 public calls;

    constructor(Way way_) { way = way_; }

    function move() external { selectShard(1); }
    function refuse() external pure { revert(); }

    function act() external {
        calls++;
        selectShard(way == Way.Home || way == Way.AfterAMove ? 0 : 1);
        if (way == Way.Library || way == Way.Home || way == Way.Used) Tools.fund();
        if (way == Way.Used) require(BOB.balance == 1);
        if (way == Way.Etch) Tools.place();
        if (way == Way.LowLevel) Tools.fundAtALowLevel();
        if (way == Way.AfterAMove) Tools.fundAfterAMove(this);
        if (way == Way.Recording) Tools.record();
        if (way == Way.Constructor) new FundingConstructor{salt: bytes32(calls)}();
        if (way == Way.Fallback) Plain(funding).name();
        if (way == Way.Test) Plain(test).fund();
        if (way == Way.LimitedGas) cheats.deal{gas: 100_000}(BOB, 1);
        if (way == Way.StaticCall) Viewed(address(cheats)).deal(BOB, 1);
        if (way == Way.Harmless && calls <= 2) beHarmless();
        if (way == Way.Mock) Further(address(cheats)).mockCall(BOB, "", "");
        if (way == Way.Delegation) Further(address(cheats)).signAndAttachDelegation(funding, 77);
        if (way == Way.Notice && calls == 1) notify(abi.encodeCall(this.refuse, ()));
        if (way == Way.StarvedMove && calls == 1) notify(abi.encodeCall(this.move, ()));
    }

    function notify(bytes memory notice) private {
        notifier = new Notifier{salt: 0}();
        notifier.run(notice);
    }

    function beHarmless() private {
        Tools.check(1);
        (bool success,) = address(new Harmless{salt: bytes32(calls)}()).call("");
        require(success);
    }
}

/// Each handler gives Bob a wei in another way. The invariant must see it, or else the kit must refuse.
abstract contract Acting is ShardTest {
    struct Selectors { address account; bytes4[] selectors; }

    Actor actor;
    Way way;

    constructor(Way way_) { way = way_; }

    function setUp() external {
        startShards(2);
        actor = new Actor(way);
    }

    function targetContracts() external view returns (address[] memory targets) {
        targets = new address[](1);
        targets[0] = address(actor);
    }

    function targetSelectors() external view returns (Selectors[] memory targets) {
        targets = new Selectors[](1);
        targets[0] = Selectors(address(actor), new bytes4[](1));
        targets[0].selectors[0] = Actor.act.selector;
    }

    /// The variable lets one build serve both kinds of run.
    function strictInvariants() internal view override returns (bool) {
        return bytes(moreCheats.envOr("OPT_OUT", "")).length == 0 && super.strictInvariants();
    }

    function fund() external { cheats.deal(BOB, 1); }

    function assertFundedOn(uint32 shard) internal {
        selectShard(shard);
        cheats.assertEq(BOB.balance, actor.calls() == 0 ? 0 : 1);
    }
}

contract ByALibrary is Acting(Way.Library) { function invariant_misuse_library() external {} }
contract ByEtch is Acting(Way.Etch) { function invariant_misuse_etchInALibrary() external {} }
contract AtALowLevel is Acting(Way.LowLevel) { function invariant_misuse_lowLevelCall() external {} }
contract AfterAMove is Acting(Way.AfterAMove) { function invariant_misuse_libraryThatLeavesHome() external {} }
contract BeforeARecording is Acting(Way.Recording) { function invariant_misuse_recordingInALibrary() external {} }
contract ByAConstructor is Acting(Way.Constructor) { function invariant_misuse_constructor() external {} }
contract ByAFallback is Acting(Way.Fallback) { function invariant_misuse_fallback() external {} }
contract ByTheTest is Acting(Way.Test) { function invariant_misuse_functionOfTheTest() external {} }
contract ThenUsed is Acting(Way.Used) { function invariant_misuse_changeThatIsKept() external { assertFundedOn(1); } }
contract ByADelegation is Acting(Way.Delegation) { function invariant_misuse_delegation() external {} }
contract InAStarvedMove is Acting(Way.StarvedMove) { function invariant_misuse_relayWithLittleGas() external {} }
contract WithLimitedGas is Acting(Way.LimitedGas) { function invariant_limitedGasIsFollowed() external { assertFundedOn(1); } }
contract InAStaticCall is Acting(Way.StaticCall) { function invariant_staticCallIsFollowed() external { assertFundedOn(1); } }
contract AtHome is Acting(Way.Home) { function invariant_homeShardNeedsNoHooks() external { assertFundedOn(0); } }
contract WithoutAChange is Acting(Way.Harmless) { function invariant_harmlessCheatcodesPass() external {} }

contract ByAMock is Acting(Way.Mock) {
    function invariant_mockIsFollowed() external {
        selectShard(1);
        cheats.assertEq(BOB.code.length, actor.calls() == 0 ? 0 : 1);
    }
}

contract BeforeARefusedNotice is Acting(Way.Notice) {
    function invariant_caughtRevertLosesNothing() external {
        selectShard(1);
        if (actor.calls() != 0) cheats.assertEq(actor.notifier().values(59), 1);
    }
}

contract Mover is ShardTest {
    function visit() external {
        selectShard(1);
        selectShard(0);
    }
}

/// Its prank hides from the kit that the fuzzer has called it.
contract PrankingHandler {
    Mover immutable mover = new Mover();

    function act() external {
        cheats.prank(BOB);
        mover.visit();
    }
}

contract PlainHandlerWithAPrank is ShardTest {
    address[] targets;

    function setUp() external {
        startShards(2);
        targets.push(address(new PrankingHandler()));
    }

    function targetContracts() external view returns (address[] memory) { return targets; }
    function invariant_misuse_prankingHandler() external {}
}
