"""`shardnet gov`: lists, opens and votes on governance proposals."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any

import click

from primitives.api.staking import GovernanceProposal, Stakes
from primitives.economy import BP, Policy
from primitives.support.texts import printable
from shardnet.cli.accounts.recipients import allow_loss_option, require_no_contract_elsewhere
from shardnet.cli.option_types import FloatRange
from shardnet.cli.options import ADDRESS, COINS, key_file, on_network, open_client, print_json, shard_of_url
from shardnet.cli.sending import sends
from shardnet.cli.steps import print_steps
from shardnet.client.api.economy import get_economy
from shardnet.client.api.parameters import get_economy_parameters
from shardnet.client.api.reading import parse
from shardnet.client.api.staking import get_proposals
from shardnet.client.format import coins_text
from shardnet.client.rpc import Client
from shardnet.client.staking.requests import StakingClient, require_shard, reworded, validator_key
from shardnet.client.tracker import ADVICE, Step

PARAMETERS = tuple(Policy.model_fields)
_VALIDATOR = click.option("--validator", type=click.IntRange(0, 2**32 - 1), required=True, help="Validator that signs.")
_TIMEOUT = click.option("--timeout", type=FloatRange(0.1, 864_000), default=120.0, show_default=True, help="Seconds to wait.")


@click.group(epilog="Example: shardnet gov propose --validator 0 --parameter burn_bp --value 8000")
def gov() -> None:
    """Vote on parameters of the economy and on payments from the treasury. Each command has --json."""


@gov.command("list", epilog="Example: shardnet gov list")
@on_network
def list_proposals(data_dir: Path, node: int, rpc: str | None, as_json: bool) -> None:
    """Show the current parameters and the proposals."""
    client = open_client(data_dir, node, rpc)
    raw_proposals = client.call("beacon_getProposals")
    raw_stakes = client.call("beacon_getStakes")
    stakes = parse("beacon_getStakes", raw_stakes, Stakes)
    if as_json:
        print_json({"epoch": raw_stakes["epoch"], "policy": raw_stakes["policy"], "proposals": raw_proposals})
        return
    click.echo(f"epoch {stakes.epoch}; " + ", ".join(f"{printable(name)} {value}" for name, value in stakes.policy.items()))
    for proposal in parse("beacon_getProposals", raw_proposals, list[GovernanceProposal]):
        click.echo(_as_text(proposal))


def _as_text(proposal: GovernanceProposal) -> str:
    what = printable(f"{proposal.parameter} = {proposal.value}")
    if proposal.payment is not None:
        what = f"pay {coins_text(proposal.value)} to {proposal.payment.to} on shard {proposal.payment.shard}"
    part = 100 * proposal.votes / (proposal.all_votes or 1)
    until = f"closes after epoch {proposal.closes}"
    if proposal.passed:
        until = f"passed, takes effect after epoch {proposal.takes_effect}"
    return f"proposal {proposal.number}: {what}; {part:.0f} % of all votes in favour, {until}"


@gov.command(epilog="Example: shardnet gov propose --validator 0 --parameter burn_bp --value 8000")
@_VALIDATOR
@click.option("--parameter", type=click.Choice(PARAMETERS), help="Parameter to change.")
@click.option("--value", "--amount", type=click.IntRange(0), help="Its new value, in basis points: 10,000 is 100 %.")
@click.option("--pay", type=COINS, help="Coins to pay from the treasury, in place of a parameter.")
@click.option("--to", type=ADDRESS, help="Address that receives the payment.")
@shard_of_url("Shard of that address.")
@allow_loss_option
@key_file
@_TIMEOUT
@on_network
@sends()
def propose(
    validator: int,
    parameter: str | None,
    value: int | None,
    pay: int | None,
    to: str | None,
    shard: int,
    allow_loss: bool,
    keys: Path | None,
    timeout: float,
    data_dir: Path,
    node: int,
    rpc: str | None,
    as_json: bool,
) -> None:
    """Open a proposal. The proposing validator votes for it."""
    if parameter is not None and value is not None and pay is None:
        fields: dict[str, Any] = {"target": PARAMETERS.index(parameter), "value": value}
    elif pay is not None and to is not None and parameter is None:
        fields = {"target": len(PARAMETERS), "value": pay, "shard": shard, "to": bytes.fromhex(to[2:])}
    else:
        raise click.UsageError("the proposal's options are incomplete or conflict: give either --parameter and --value, or --pay and --to")
    staking = StakingClient(open_client(data_dir, node, rpc), 0, timeout)
    secret = validator_key(data_dir, validator, keys)
    require_shard(staking.client, fields.get("shard", 0))
    if pay is not None and to is not None and not allow_loss:
        require_no_contract_elsewhere(staking.client, to, shard)
    steps = staking.instruct(secret, validator, "PROPOSE", **fields)
    print_steps(_proposed(staking.client, steps, validator, pay), as_json)


def _proposed(client: Client, steps: Iterable[Step], validator: int, pay: int | None) -> Iterator[Step]:
    """Yield a proposal's progress steps, with its number in the last one. Warn if the proposed payment `pay` exceeds the treasury limit."""
    for done in steps:
        if done.name != "done":
            yield done
    numbers = [int(each.number) for each in get_proposals(client) if each.validator == validator]
    # A validator has at most one proposal, and none if it has already been replaced.
    yield Step(done.name, f"opened proposal {numbers[0]}", done.details | {"proposal": numbers[0]}) if numbers else done
    if pay is not None:
        treasury = get_economy(client).closing.treasury
        most = treasury * get_economy_parameters(client).spend_bp // BP
        if pay > most:
            yield Step(ADVICE, f"the payment is cut to what the treasury may pay when it is due: now that is {coins_text(most)}")


@gov.command(epilog="Example: shardnet gov vote --validator 1 --proposal 1")
@_VALIDATOR
@click.option("--proposal", type=click.IntRange(1, 2**63), required=True, help="Number of the proposal.")
@click.option("--against", is_flag=True, help="Vote against it. The last vote counts.")
@key_file
@_TIMEOUT
@on_network
@sends()
def vote(
    validator: int,
    proposal: int,
    against: bool,
    keys: Path | None,
    timeout: float,
    data_dir: Path,
    node: int,
    rpc: str | None,
    as_json: bool,
) -> None:
    """Vote on a proposal. It passes with more than half of all votes."""
    staking = StakingClient(open_client(data_dir, node, rpc), 0, timeout)
    steps = staking.instruct(validator_key(data_dir, validator, keys), validator, "VOTE", target=proposal, value=int(not against))

    def with_tally(done: Step) -> str:
        found = [_as_text(each) for each in get_proposals(staking.client) if each.number == proposal]
        return "; ".join([done.sentence, *found])

    print_steps(reworded(steps, "done", with_tally), as_json)
