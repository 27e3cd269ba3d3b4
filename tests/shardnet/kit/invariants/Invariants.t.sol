// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {INBOX} from "shardnet-kit/contracts/IInbox.sol";
import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";
import {Delivery, IShardToken, MessageKind, ShardTest, cheats} from "shardnet-kit/contracts/testing/ShardTest.sol";
import {Ledger, Probe} from "../src/Probe.sol";

address constant BOB = address(0xb0b);

/// Acts on any shard, and keeps a model of what each shard must hold.
contract Handler is ShardTest {
    Probe immutable probe;
    IShardToken immutable token;
    address saver = address(0x5a5a5a);
    uint32 public selected; // It shares a slot with `saver`.
    uint256 public calls;
    mapping(uint256 => uint256) public coins;
    mapping(uint256 => uint256) public counts;
    mapping(uint256 => uint256) public savings;
    mapping(uint256 => uint256) public blocks;
    mapping(uint256 => Ledger) public ledgers;

    constructor(Probe probe_, IShardToken token_, uint32 selected_) {
        probe = probe_;
        token = token_;
        selected = selected_;
    }

    modifier counted() {
        cheats.assertEq(INBOX.thisShard(), selected);
        calls++;
        cheats.deal(address(this), 10 ether);
        _;
    }

    function select(uint32 shard) external counted { selectShard(selected = shard % 3); }

    function pay(bool isNext, uint32 amount) external counted {
        OUTBOX.transfer{value: uint256(amount) + 1}(other(isNext), BOB);
        coins[other(isNext)] += uint256(amount) + 1;
        cheats.record(); // as forge-std's deal of tokens does
    }

    function ask(bool isNext) external counted {
        probe.ask{value: 1 ether}(other(isNext), address(probe), abi.encodeCall(Probe.note, ()), 0, 100_000);
    }

    function sendTokens(bool isNext) external counted {
        uint256 half = token.balanceOf(address(this)) / 2;
        if (half != 0) token.sendTo{value: 1 ether}(other(isNext), address(this), half);
    }

    function create() external counted {
        ledgers[selected] = new Ledger{salt: bytes32(calls)}();
        ledgers[selected].bump();
        cheats.deal(saver, savings[selected] = calls);
        cheats.roll(blocks[selected] = calls);
    }

    function deliver(uint8 count) external counted {
        Delivery[] memory done = relay(1 + count % 3);
        for (uint256 i; i < done.length; i++) {
            if (done[i].to != address(probe) || done[i].kind == MessageKind.Refund) continue;
            counts[done[i].destination] += done[i].kind == MessageKind.Call ? 1 : 100;
        }
    }

    /// A token whose callback fails would stay in flight, so only the messages of the probe fail.
    function spoil(bool isSkip) external counted {
        MessageFailure failure = isSkip ? MessageFailure.Skip : MessageFailure.OutOfGas;
        if (canFailMessage(failure) && failMessage(failure).to == address(token)) revert("undone");
    }

    function changeAllAndRevert(uint32 shard) external counted {
        relay();
        selectShard(shard % 3);
        cheats.deal(BOB, 1 ether);
        probe.ask{value: 0}(9, address(probe), "", 0, 0);
    }

    receive() external payable {}

    function other(bool isNext) private view returns (uint32) { return (selected + (isNext ? 1 : 2)) % 3; }
}

abstract contract Fuzzed is ShardTest {
    address[] targets;

    function targetContracts() external view returns (address[] memory) { return targets; }
}

contract TrueInvariants is Fuzzed {
    Probe probe;
    IShardToken token;
    Handler handler;

    function setUp() external {
        startShards(3);
        probe = Probe(deployEverywhere(type(Probe).creationCode));
        token = deployToken("Gold", "GLD", 1 << 60, address(this));
        handler = new Handler(probe, token, 1);
        token.sendTo{value: 1 ether}(1, address(handler), 1 << 59);
        token.transfer(address(handler), 1 << 59);
        selectShard(1);
        targets.push(address(handler));
    }

    function invariant_eachShardMatchesTheModel() external {
        for (uint32 shard; shard < 3; shard++) {
            selectShard(shard);
            cheats.assertEq(probe.count(), handler.counts(shard));
            cheats.assertEq(address(0x5a5a5a).balance, handler.savings(shard));
            if (handler.blocks(shard) == 0) continue;
            cheats.assertEq(handler.ledgers(shard).cells(3), 1);
            cheats.assertEq(this.blockNumber(), handler.blocks(shard));
        }
        relay();
        uint256 tokens;
        for (uint32 shard; shard < 3; shard++) {
            selectShard(shard);
            cheats.assertEq(BOB.balance, handler.coins(shard));
            cheats.assertEq(OUTBOX.awaitedBy(address(probe)), 0);
            tokens += token.balanceOf(address(handler));
        }
        cheats.assertEq(tokens, 1 << 60);
    }

    receive() external payable {}

    function afterInvariant() external view { cheats.assertGt(handler.calls(), 5); }

    function blockNumber() external view returns (uint256) { return block.number; }
}

/// Takes one step of a round trip in each call, so the result needs shard 1 to outlive three calls.
contract Stepper is ShardTest {
    uint256 step;

    function next() external {
        if (step == 0) selectShard(1);
        if (step == 1) cheats.deal(address(this), address(this).balance + 5);
        if (step == 2) OUTBOX.transfer{value: 5}(2, BOB);
        if (step++ == 3) relay(1);
    }
}

contract FalseInvariant is Fuzzed {
    function setUp() external {
        startShards(3);
        targets.push(address(new Stepper()));
    }

    function invariant_misuse_false() external {
        selectShard(2);
        cheats.assertEq(BOB.balance, 0);
    }
}

contract Careless is ShardTest {
    function act() external { try this.unknownShard() {} catch {} }
    function unknownShard() external { if (msg.sender == address(this)) selectShard(3); }
}

contract ErrorInAHandler is Fuzzed {
    function setUp() external {
        startShards(3);
        targets.push(address(new Careless()));
    }

    function invariant_misuse_errorInAHandler() external {}
}

interface Mocks {
    function clearMockedCalls() external;
}

contract Clearing is ShardTest {
    function act() external { Mocks(address(cheats)).clearMockedCalls(); }
}

contract ClearedMocks is Fuzzed {
    function setUp() external {
        startShards(2);
        targets.push(address(new Clearing()));
    }

    function invariant_misuse_clearedMocks() external {}
}

contract Faucet {
    function fund() external { cheats.deal(BOB, 1); }
}

contract UsesAFaucet is ShardTest {
    function act() external {
        selectShard(1);
        new Faucet().fund();
    }
}

contract UnhookedCheatcode is Fuzzed {
    function setUp() external {
        startShards(2);
        targets.push(address(new UsesAFaucet()));
    }

    function invariant_misuse_unhookedCheatcode() external {}
}

contract Recording is ShardTest {
    function act() external { cheats.stopAndReturnStateDiff(); }
}

contract RefusedCheatcode is Fuzzed {
    function setUp() external {
        startShards(2);
        targets.push(address(new Recording()));
    }

    function invariant_misuse_refusedCheatcode() external {}
}

contract PlainHandler {
    Relayer immutable relayer;

    constructor(Relayer relayer_) { relayer = relayer_; }

    function act() external {
        OUTBOX.transfer{value: 1}(1, BOB);
        relayer.deliver();
    }
}

contract PlainHandlerWithAHelper is Fuzzed {
    function setUp() external {
        startShards(2);
        targets.push(address(new PlainHandler(new Relayer())));
        cheats.deal(targets[0], 1 ether);
    }

    function invariant_misuse_plainHandler() external {}
}

contract NoShards is Fuzzed {
    function setUp() external { targets.push(address(new Stepper())); }
    function invariant_misuse_handlerWithoutShards() external {}
}

contract TestAsTarget is Fuzzed {
    function setUp() external {
        startShards(3);
        targets.push(address(this));
    }

    function act() external { selectShard(1); }
    function invariant_misuse_testAsTarget() external {}
}

contract Spender {
    uint256 public sent;

    function pay() external { OUTBOX.transfer{value: 1}(1, BOB); sent++; }
}

contract Relayer is ShardTest {
    function deliver() external { relay(1); }
}

/// With no target set, the fuzzer calls the contracts of the selected shard directly, but none of the kit's own.
contract NoTarget is ShardTest {
    Spender payer;

    function setUp() external {
        startShards(2);
        payer = new Spender();
        cheats.deal(address(payer), 1 ether);
        new Relayer();
    }

    function invariant_directCallsSendMessages() external {
        uint256 sent = payer.sent();
        relay();
        selectShard(1);
        cheats.assertEq(BOB.balance, sent);
    }

    function afterInvariant() external view { cheats.assertGt(payer.sent(), 0); }
}
