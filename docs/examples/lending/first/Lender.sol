// SPDX-License-Identifier: MIT
pragma solidity ^0.8.24;

import {OUTBOX} from "shardnet-kit/contracts/IOutbox.sol";
import {ShardApp} from "shardnet-kit/contracts/ShardApp.sol";
import {Vault} from "./Vault.sol";

/// Lends coins on shard 0, against twice as many in a vault on shard 1.
contract Lender is ShardApp {
    struct Request { address borrower; uint256 amount; uint256 round; }

    uint32 constant VAULT_SHARD = 1;
    uint64 constant CALL_GAS = 100_000;
    uint64 constant CALLBACK_GAS = 300_000;
    uint256 constant LOCK_FEE = 0.001 ether;
    address public immutable owner;
    address public immutable vault;
    mapping(address => uint256) public debt;
    mapping(address => uint256) private round;
    mapping(bytes32 => Request) private requests;

    event Refused(address indexed borrower, bytes answer);

    constructor(address owner_, address vault_) payable {
        owner = owner_;
        vault = vault_;
    }

    /// Request a loan. The attached coins are the fee.
    function borrow(uint256 amount) external payable {
        // A contract at the same address on the vault's shard could belong to somebody else.
        require(msg.sender == tx.origin, "contracts cannot borrow");
        require(msg.value > LOCK_FEE, "attach a fee");
        bytes32 id = callShardWithCallback({
            shard: VAULT_SHARD,
            to: vault,
            data: abi.encodeCall(Vault(vault).free, (msg.sender)),
            amount: 0,
            value: msg.value - LOCK_FEE,
            gasLimit: CALL_GAS,
            callbackGas: CALLBACK_GAS
        });
        requests[id] = Request(msg.sender, amount, round[msg.sender]);
    }

    function onResult(bytes32 id, bool success, bytes calldata data) internal override {
        Request memory request = requests[id];
        delete requests[id];
        // A call to an address without code succeeds too, but returns no data.
        bool isCovered = success && data.length == 32 && abi.decode(data, (uint256)) >= 2 * request.amount;
        if (!isCovered || request.round != round[request.borrower]) {
            emit Refused(request.borrower, data);
            pay(request.borrower, LOCK_FEE);
            return;
        }
        bytes memory lock = abi.encodeCall(Vault.lock, (request.borrower, 2 * request.amount));
        OUTBOX.send{value: LOCK_FEE}(VAULT_SHARD, vault, 0, CALL_GAS, request.borrower, lock);
        debt[request.borrower] += request.amount;
        pay(request.borrower, request.amount);
    }

    /// Repay the whole debt, cancel open requests, and unlock the collateral. Coins beyond the debt are the fee.
    function repay() external payable {
        require(msg.value > debt[msg.sender], "attach the debt and a fee");
        uint256 fee = msg.value - debt[msg.sender];
        debt[msg.sender] = 0;
        round[msg.sender]++;
        callShard(VAULT_SHARD, vault, abi.encodeCall(Vault.unlock, (msg.sender)), 0, fee, CALL_GAS);
    }

    function collect(uint256 amount) external {
        require(msg.sender == owner, "only the owner");
        pay(owner, amount);
    }

    function pay(address to, uint256 amount) private {
        (bool paid,) = to.call{value: amount}("");
        require(paid, "payment failed");
    }
}
