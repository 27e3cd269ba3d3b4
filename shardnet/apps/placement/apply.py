"""Implements `shardnet placement apply`: sends the transactions that move contracts to another shard, and tracks their progress."""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence
from typing import Any

from primitives.api.forms import Quantity
from primitives.api.moves import MovePlan, MoverCall, MoveStatus, MoveStep, MoveTransaction, NextMoveStep
from primitives.errors import UserError
from primitives.hashing import keccak256
from shardnet.apps.placement.dependencies import Dependencies
from shardnet.apps.placement.holdings import require_no_stranded_tokens
from shardnet.client.abis.tokens import is_standard_erc20
from shardnet.client.api.beacon import get_head
from shardnet.client.api.network import get_shard_count
from shardnet.client.api.placement import build_move, get_affinity, get_move
from shardnet.client.idle_chains import end_epoch_if_idle, mine_if_idle
from shardnet.client.outbox import SourceTransaction
from shardnet.client.rpc import BUSY_CODES, CallRefused, Client, ShardClient, Unreachable
from shardnet.client.sender import POLL_SECONDS, NotCompleted, load_account
from shardnet.client.sent.guard import end_preparation, waiting_until
from shardnet.client.tracker import Step, TransactionRequest, TransactionTracker

ERC_721_INTERFACE = "0x80ac58cd" + "00" * 28
RETRY_SECONDS = 1.0
"""Delay between attempts to finish moving a contract. Attempts fail until the contract's storage has reached the target shard."""
NONCES_TRIED_MAX = 65_536
"""Maximum number of the account's nonces to try when searching for the one that deployed a contract."""
BALANCES_MAX = 16
"""Maximum number of nonzero token balances that a group can take along (`BALANCES` in mover.vy)."""
FINAL_STATES = ("opened", "cancelled")
STEP_TEXTS = {
    "requested": "requested on shard {shard} in block {block}",
    "closed": "closed on shard {shard} in block {block}",
    "left": "left shard {shard} in block {block}",
    "arrived": "arrived on shard {shard} in block {block}",
    "opened": "open on shard {shard} in block {block}",
    "cancelled": "cancelled on shard {shard} in block {block}",
}
REFUSALS = {
    "AlreadyMoving": "it is already moving, with other contracts or to another shard: wait until that move has ended",
    "Resting": "it moved recently, and must stay on its shard for as many blocks as 10 epochs have",
    "NotPermitted": "only the owner can move it, so sign with the owner's key. A contract without owner() and mayMove() cannot move",
    "OwnerStays": "its owner is a contract, which has to move along: name both with --move",
    "OwnsStake": "it owns stake, which cannot move: let it undelegate first",
    "NoContract": "there is no contract at this address: check the address",
    "NotInvited": "its creator has not invited it to the new shard",
    "AddressTaken": "another contract has its address there, or it left that shard for another one: move it back along the same route",
    "NoToken": "a token that it takes along is not on the new shard",
    "DepositShort": "the deposit is too small: the node may run another version",
    "TooManyBalances": f"the group holds more than {BALANCES_MAX} token balances: move fewer contracts, or fewer tokens with --only-assets",
    "NotDirect": "the signing account has an EIP-7702 delegation, which Mover rejects: remove the delegation until the move ends",
    "AwaitsResult": "it is waiting for the result of a cross-shard call: try again after the callback",
    "NotNow": "this step is not allowed in this block: try again, or cancel the move if its 64 blocks to leave have passed",
    "WrongStage": "another transaction has advanced or cancelled the move: check its state with shard_getMove",
    "BalanceMissing": "a token balance has not arrived yet: try again later",
    "TooLittleGas": "too little gas is left for onShardMoved(): send open() with a higher gas limit",
    "BadDerivation": "the invitation does not derive its address from the signing account: sign with its creator's key",
    "UnknownShard": "the new shard does not exist, or is its current shard: name another shard",
    "NotAway": "its tokens cannot follow until the new shard has accepted it: try again later",
    "FeeShort": "a token's transfer fee has risen: try again",
    "NotHeld": "a token did not send its balance: try again, or cancel the move on the new shard",
    "Moving": "a contract that this step calls is moving: wait until that move has ended",
    "Moved": "a contract that this step calls has moved to another shard: cancel the move, and leave that contract out",
    # Mover passes on these errors of Outbox.
    "ChannelClosed": "the channel to the new shard is full: try again later",
    "OutboxFull": "the move's message exceeds what a block may send: move fewer contracts together",
}
"""Maps the error names of the Mover system contract to messages that tell the user why a contract cannot move to another shard."""


class ContractMove:
    """Moves a group of contracts to another shard, by sending the necessary transactions with the user's key."""

    def __init__(self, client: Client, key: str, timeout_seconds: float) -> None:
        self._client = client
        self._key = key
        self._deadline = time.monotonic() + timeout_seconds
        self._timeout_seconds = timeout_seconds
        self._address = str(load_account(key).address).lower()

    def steps(
        self, group: Sequence[str], target: int, assets: Sequence[str], *, finds_tokens: bool = True, allow_loss: bool = False
    ) -> Iterator[Step]:
        """Move the contracts in `group` to shard `target`, or resume an interrupted move. Yield each step as it completes.

        Their balances of the tokens in `assets` move too. With `finds_tokens`, also search for other tokens that the contracts use.
        With `allow_loss`, move the contracts even if they hold tokens that cannot follow them.

        Raises:
            UserError: another account must sign, the move would break a contract, or the user must decide whether to trust a token.
            NotCompleted: the move was rejected, was cancelled or timed out.
        """
        moves = " ".join(f"--move {contract}={target}" for contract in group)
        resume_command = self._client.place.command(f"placement apply {moves} --from KEY")
        requested = self._find_pending_move(group, target)
        if requested is not None:
            yield from self.follow(requested, resume_command)
            return
        dependencies = Dependencies(self._client, group, target)
        added = dependencies.missing()
        found = self._tokens_of([*group, *added], target, assets) if finds_tokens else []
        plan = build_move(self._client, [*group, *added], [*assets, *found], target)
        invitations = []
        for invitation in plan.invitations:
            contract = invitation.contract
            unsigned = invitation.transaction or self._own_invitation(contract, plan)
            if contract in added and (unsigned is None or unsigned.sender != self._address):
                raise dependencies.refusal(contract, "its creator must sign, but is unknown or is not the --from account")
            invitations.append(self._require_creator(contract, unsigned))
        if added:
            self._check_consent(plan.request, added, dependencies)
        self._check_limits([*group, *added], [*assets, *found], plan.source, target)
        if not allow_loss:
            require_no_stranded_tokens(self._client, [*group, *added], plan.source, target)
        for contract in added:
            yield Step("added", f"{contract} moves along, because the others need its code", {"contract": contract})
        for invitation, transaction in zip(plan.invitations, invitations, strict=True):
            self._send(transaction)
            text = f"{invitation.contract} is invited to shard {target}"
            yield Step("invited", text, {"contract": invitation.contract, "shard": target})
        end_preparation(resume_command)  # The number of an advice may soon stand for another move.
        receipt = self._send(plan.request)
        move_id = next(log["topics"][1] for log in receipt["logs"] if log["address"] == plan.request.to)
        yield from self.follow(move_id, resume_command)

    def _find_pending_move(self, group: Sequence[str], target: int) -> str | None:
        """Return the id of an unfinished move of these contracts to shard `target`, or None."""
        from shard.contracts import MOVER, MOVER_CONTRACT

        # Mover's storage names the move however old it is. The log of its request may have been pruned.
        call = {"to": "0x" + MOVER.hex(), "data": "0x" + MOVER_CONTRACT.encode_call("places", bytes.fromhex(group[0][2:])).hex()}
        for shard in range(get_shard_count(self._client)):
            try:
                move_id = str(ShardClient(self._client, shard).call("eth_call", call, "latest"))[:66]
            except CallRefused:
                continue  # No node responds for this shard.
            move = get_move(self._client, move_id) if len(move_id) == 66 and int(move_id, 16) else None
            if move is not None and move.state not in FINAL_STATES and move.target == target and set(group) <= set(move.group):
                return move_id
        return None

    def _own_invitation(self, contract: str, plan: MovePlan) -> MoveTransaction | None:
        """Build the unsigned `invite` transaction that permits `contract` to move. Return None if our account did not create it.

        The node's `plan` lacks this transaction if the node does not have the contract's creation block.
        """
        from shard.contracts import MOVER_CONTRACT
        from shard.transactions.rlp import creation_address

        creator = bytes.fromhex(self._address[2:])
        address = bytes.fromhex(contract[2:])
        nonce = next((nonce for nonce in range(NONCES_TRIED_MAX) if creation_address(creator, nonce) == address), None)
        if nonce is None:
            return None
        call = MOVER_CONTRACT.encode_call("invite", address, plan.source, b"\0" + nonce.to_bytes(8, "big"))
        return MoveTransaction(
            sender=self._address,
            shard=plan.target,
            chain_id=Quantity(plan.request.chain_id - plan.source + plan.target),
            to=plan.request.to,
            value=Quantity(0),
            data="0x" + call.hex(),
        )

    def _tokens_of(self, group: Sequence[str], target: int, given: Sequence[str]) -> list[str]:
        """Return the ERC-20 tokens that the contracts in `group` hold and could take to shard `target`. Skip the tokens in `given`."""
        from shard.contracts.artefacts import artefact

        interface = artefact("token")
        found = dict[str, None]()
        for contract in group:
            for pair in get_affinity(self._client, contract):
                ends = {end.address: end.shard for end in pair.contracts if end.address}
                for token, shard in ends.items():
                    if token in (*group, *given, *found) or contract not in ends or ends[contract] != shard:
                        continue
                    # Calling `allowance` filters out NFTs.
                    functions = {"balanceOf": (contract,), "quoteTo": (target,), "allowance": (contract, contract)}
                    calls = [interface.call(name, arguments) for name, arguments in functions.items()]
                    request = [("eth_call", ({"to": token, "data": "0x" + call.hex()}, "latest")) for call in calls]
                    try:
                        balance, quote, _ = self._client.batch(request, f"/shard/{shard}")
                    except CallRefused:
                        continue  # Not a token, or deployed on one shard only.
                    if len(balance) == len(quote) == 66 and int(balance, 16):
                        self._check_standard(token, shard, target)
                        found[token] = None
        return list(found)

    def _check_standard(self, token: str, source: int, target: int) -> None:
        """Raise `UserError` unless `token` has the same standard token code, of any release, on both shards.

        The tool picks the tokens to move automatically, so an attacker could slip in a fake token.
        A fake token could charge arbitrary fees, or block calls to the user's contracts.
        """
        here, there = (ShardClient(self._client, shard).call("eth_getCode", token, "latest") for shard in (source, target))
        if here != there or not is_standard_erc20(bytes.fromhex(here[2:])):
            raise UserError(
                f"the contracts seem to use token {token}, which is not the same standard token on shards {source} and {target}: "
                f"trust it with --asset {token}, or skip it with --only-assets and an --asset for each token to move"
            )

    def _check_consent(self, request: MoveTransaction, added: Sequence[str], dependencies: Dependencies) -> None:
        """Simulate the move's `request` transaction, and raise `UserError` if it reverts. `added` lists dependencies that also move."""
        call = {"from": self._address, "to": request.to, "data": request.data, "value": hex(request.value)}
        try:
            ShardClient(self._client, request.shard).call("eth_call", call, "latest")
        except CallRefused as error:
            if not error.is_revert:
                raise
            if (contract := "0x" + str(error.data)[-40:]) in added:
                raise dependencies.refusal(contract, "the --from account is not permitted to move that contract") from error
            raise NotCompleted(f"the Mover contract rejects the move: {_reason(error)}") from error

    def _check_limits(self, group: Sequence[str], assets: Sequence[str], source: int, target: int) -> None:
        """Check a move before its deposit is paid. Raise `UserError` if it would fail midway, because the deposit would then be lost."""
        from shard.contracts import MOVER

        if any(ShardClient(self._client, shard).call("eth_getCode", self._address, "latest") != "0x" for shard in (source, target)):
            raise UserError(REFUSALS["NotDirect"])
        count = 0
        for asset in assets:
            balances = [self._view(source, asset, "balanceOf(address)", contract) for contract in group]
            held = sum(any(balance[:1]) for balance in balances)
            quote = self._view(source, asset, "quoteTo(uint32)", hex(target))
            if not all(balances) or (held and not (quote and self._view(target, asset, "balanceOf(address)", group[0]))):
                raise UserError(f"{asset} is not a cross-shard token on shards {source} and {target}: leave it out of --asset")
            if held and self._view(source, asset, "supportsInterface(bytes4)", ERC_721_INTERFACE) == [1]:
                raise UserError(f"{asset} is an NFT collection, but only ERC-20 balances can move with a contract: leave it out of --asset")
            count += held
        if count > BALANCES_MAX:
            raise UserError(REFUSALS["TooManyBalances"])
        for contract in group:
            if not (place := self._view(target, "0x" + MOVER.hex(), "places(address)", contract)):
                raise UserError("this network's rules do not support moving contracts: start a new network, which uses the newest rules")
            if (home := place[1]) not in (0, source + 1):
                raise UserError(f"{contract} can return to shard {target} only via shard {home - 1}: move it to shard {home - 1} first")

    def _view(self, shard: int, contract: str, signature: str, argument: str) -> list[int]:
        """Call a view function with one hexadecimal argument. Return the words of its result, or no words if it reverts."""
        call = {"to": contract, "data": "0x" + keccak256(signature.encode())[:4].hex() + argument[2:].zfill(64)}
        try:
            output = ShardClient(self._client, shard).call("eth_call", call, "latest")
        except CallRefused as error:
            if not error.is_revert:
                raise
            return []
        return [int(output[start : start + 64], 16) for start in range(2, len(output) - 63, 64)]

    def _require_creator(self, contract: str, unsigned: MoveTransaction | None) -> MoveTransaction:
        """Return the transaction that invites `contract`. Raise `UserError` if there is none, or if another account must sign it."""
        if unsigned is None:
            raise UserError(
                f"cannot identify the creator of {contract}, who must authorize the move: if it was created directly by an EOA, "
                "pass the key that deployed it with --from; if a factory or CREATE2 deployed it, no key helps, "
                "so see shardnet's docs/reference/contract-moves.md#factories-and-create2 for whether you can move it by hand"
            )
        if unsigned.sender != self._address:
            raise UserError(f"{contract} was created by {unsigned.sender}, who must authorize the move: pass their key with --from")
        return unsigned

    def follow(self, move_id: str, resume_command: str) -> Iterator[Step]:
        """Send the remaining transactions of a contract move, and yield its progress. Raise `NotCompleted` if cancelled or timed out."""
        with waiting_until(self._deadline):
            yield from self._follow(move_id, resume_command)

    def _follow(self, move_id: str, resume_command: str) -> Iterator[Step]:
        reported = set[tuple[str, int]]()
        sent = set[str]()
        refusal = ""
        while True:
            try:
                move = get_move(self._client, move_id)
            except (CallRefused, Unreachable) as error:
                if isinstance(error, CallRefused) and error.code not in BUSY_CODES:
                    raise
                move = None
                refusal = f" ({error})"
            # The list loses its first steps when the node prunes their blocks.
            if move is not None:
                for step in [one for one in move.steps if (one.step, one.shard) not in reported]:
                    reported.add((step.step, step.shard))
                    yield from _progress(move, step)
                if move.state in FINAL_STATES and not move.next:
                    if move.state == "cancelled" or ("opened", move.source) in reported:
                        raise _cancellation(move)
                    return
            for unsigned in [] if move is None else move.next:
                try:
                    if unsigned.data not in sent and self._is_due(unsigned):
                        self._send(unsigned)
                        sent.add(unsigned.data)
                except (NotCompleted, CallRefused, Unreachable) as error:
                    refusal = f" ({error})"
                    time.sleep(RETRY_SECONDS)
            if time.monotonic() > self._deadline:
                raise NotCompleted(
                    f"move {move_id} has not finished after {self._timeout_seconds:g} s{refusal}: continue it with {resume_command}"
                )
            time.sleep(POLL_SECONDS)

    def _is_due(self, unsigned: NextMoveStep) -> bool:
        if not unsigned.from_block:
            return True
        shard = ShardClient(self._client, unsigned.shard)
        missing = unsigned.from_block - int(shard.call("eth_blockNumber"), 16) - 1
        if missing > 0:
            mine_if_idle(shard.call, missing)
        return missing <= 0

    def _send(self, unsigned: MoverCall) -> Any:
        """Sign and send a transaction, and return its receipt. Raise `NotCompleted` if it is rejected or not mined in time."""
        shard = int(unsigned.shard)
        value = int(unsigned.value)
        through = SourceTransaction(bytes.fromhex(unsigned.to[2:]), value, bytes.fromhex(unsigned.data[2:]))
        wanted = TransactionRequest(
            key=self._key, to=unsigned.to, value=value, shard=shard, to_shard=shard, data=b"", wait="included", through=through
        )
        sent = ""
        try:
            for step in TransactionTracker(self._client, wanted, max(1.0, self._deadline - time.monotonic())).steps():
                sent = str(step.details["hash"]) if step.name == "sent" else sent
        except NotCompleted as error:
            refused = error.__cause__
            if isinstance(refused, CallRefused):
                raise NotCompleted(f"the Mover contract rejects the move: {_reason(refused)}") from error
            raise
        return self._client.batch([("eth_getTransactionReceipt", (sent,))], f"/shard/{shard}")[0]


def _progress(move: MoveStatus, step: MoveStep) -> Iterator[Step]:
    """Yield the progress reports for a completed step of a move."""
    shard = int(step.shard)
    block = int(step.block_number)
    details = {"id": move.id, "shard": shard, "block": block, "timestamp": int(step.timestamp)}
    text = STEP_TEXTS.get(step.step, "{step} on shard {shard} in block {block}")  # A newer node may report further steps.
    yield Step(step.step, text.format(step=step.step, shard=shard, block=block), details)
    if step.step == "requested":
        due = int(move.due)
        yield Step("announced", f"it can leave from block {due} of shard {shard} on", {"id": move.id, "shard": shard, "block": due})


def _cancellation(move: MoveStatus) -> NotCompleted:
    """Return the error for a move that ended on its source shard."""
    reason = next((step.reason for step in move.steps if step.reason), None)
    explanation = f" ({REFUSALS.get(reason, reason)})" if reason else ""
    return NotCompleted(f"the move was cancelled{explanation}, and the contracts accept calls again on shard {move.source}")


def await_epochs(client: Client, count: int) -> None:
    """Wait until `count` new epochs have started."""
    last = get_head(client).epoch + count
    while get_head(client).epoch < last:
        end_epoch_if_idle(client.call)
        time.sleep(POLL_SECONDS)


def _reason(refused: CallRefused) -> str:
    """Translate a revert of the Mover contract into an explanation for the user."""
    from shardnet.client.abis.system import SYSTEM_ERRORS

    for signature in SYSTEM_ERRORS.split():
        if str(refused.data or "").startswith("0x" + keccak256(signature.encode())[:4].hex()):
            name = signature.partition("(")[0]
            return REFUSALS.get(name, name)
    return refused.message
