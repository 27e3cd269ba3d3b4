"""The `token` commands on a live network: deploying on all shards, transferring, and checking the supply."""

import pytest
from eth_utils.address import to_checksum_address

from primitives.dev_accounts import COIN
from shard.contracts import OUTBOX
from tests.e2e.accounts import known_account, new_account
from tests.e2e.harness import ROOT, SHARDS, NodeCluster, lines_of

SUPPLY = 1000 * COIN
TOKEN_FILE = str(ROOT / "shard/contracts/token.json")
FIRST_CHAIN_ID = 735_700
STEPS = ["sent", "included", "safe", "crosslinked", "received", "called", "finalized", "crosslinked", "received", "callback", "finalized"]


def sender_of(number: int) -> str:
    return known_account(number).address.lower()


def test_token_is_deployed_on_all_shards_and_keeps_its_supply_after_a_transfer(cluster: NodeCluster) -> None:
    done = cluster.command("token", "deploy", "--from", "5", "--supply", "1000", "--json")
    assert done.returncode == 0, done.stdout + done.stderr
    deployed = [line for line in lines_of(done) if line["step"] == "deployed"]
    assert [line["shard"] for line in deployed] == list(range(SHARDS))
    (token,) = {to_checksum_address(line["address"]) for line in deployed}
    sender, receiver = known_account(5).address, new_account().address
    arguments = ("token", "send", token, "--from", "5", "--to", receiver, "--shard", "0", "--to-shard", "1")
    sent = cluster.command(*arguments, "--amount", "2.5", "--json")
    assert sent.returncode == 0, sent.stdout + sent.stderr
    steps = [line["step"] for line in lines_of(sent)]
    assert [step for step in steps if step != "received"] == [step for step in STEPS if step != "received"]
    for account, amounts in ((sender, [SUPPLY - COIN * 5 // 2, 0]), (receiver, [0, COIN * 5 // 2])):
        told = cluster.command("token", "balance", token, account, "--json")
        assert told.returncode == 0, told.stdout + told.stderr
        (answer,) = lines_of(told)
        assert [int(shard["balance"]) for shard in answer["shards"]] == amounts
        assert (answer["ok"], answer["inFlight"], int(answer["total"]), int(answer["supply"])) == (True, [], SUPPLY, SUPPLY)
    assert "as expected" in cluster.command("token", "balance", token, sender).stdout
    too_much = cluster.command(*arguments, "--amount", "2000")
    assert too_much.returncode == 1
    assert f"{sender} has 997.5 of the token on shard 0: send less" in too_much.stderr
    nothing = cluster.command("token", "balance", receiver, sender)
    assert "there is no token at" in nothing.stderr


@pytest.mark.release
def test_interrupted_token_deployment_can_be_resumed(cluster: NodeCluster) -> None:
    started = cluster.command("deploy", TOKEN_FILE, "Halt", "HLT", "7ether", "5", "0", str(FIRST_CHAIN_ID), "--shard", "1", "--quiet")
    assert started.returncode == 0, started.stdout + started.stderr
    arguments = ("token", "deploy", "--from", "5", "--name", "Halt", "--symbol", "HLT", "--supply", "7", "--json")
    done = cluster.command(*arguments)
    assert done.returncode == 0, done.stdout + done.stderr
    address = started.stdout.strip().lower()
    assert [(line["address"], "hash" in line) for line in lines_of(done)] == [(address, shard != 1) for shard in range(SHARDS)]
    again = cluster.command(*arguments)
    (another,) = {line["address"] for line in lines_of(again)}
    assert another != address


@pytest.mark.release
def test_minted_nft_exists_only_once_after_moving_across_shards(cluster: NodeCluster) -> None:
    done = cluster.command("token", "deploy", "--nft", "--from", "5", "--shard", "1", "--json")
    assert done.returncode == 0, done.stdout + done.stderr
    (contract,) = {line["address"] for line in lines_of(done) if line["step"] == "deployed"}
    minted = cluster.command("token", "mint", contract, "--from", "5", "--to", "5", "--uri", "ipfs://stone", "--json")
    assert minted.returncode == 0, minted.stdout + minted.stderr
    assert (lines_of(minted)[-1]["id"], lines_of(minted)[-1]["shard"]) == ("1", 1)
    receiver = new_account().address
    arguments = ("token", "send", contract, "--from", "5", "--to", receiver, "--shard", "1", "--to-shard", "0")
    amount = cluster.command(*arguments, "--amount", "1")
    assert "is an NFT contract: name the NFT with --id" in amount.stderr
    sent = cluster.command(*arguments, "--id", "1", "--json")
    assert sent.returncode == 0, sent.stdout + sent.stderr
    assert lines_of(sent)[-1]["step"] == "finalized"
    told = cluster.command("token", "balance", contract, receiver, "--json")
    (answer,) = lines_of(told)
    assert [(shard["balance"], shard["supply"]) for shard in answer["shards"]] == [("1", "1"), ("0", "0")]
    assert (answer["ok"], answer["inFlight"], answer["total"], answer["supply"]) == (True, [], "1", "1")
    again = cluster.command(*arguments, "--id", "1")
    assert f"NFT 1 of {contract} is not on shard 1" in again.stderr
    foreign = cluster.command("token", "send", contract, "--from", "6", "--to", "6", "--to-shard", "1", "--id", "1")
    assert f"number 1 on shard 0 belongs to {receiver.lower()}" in foreign.stderr
    not_minter = cluster.command("token", "mint", contract, "--from", "6", "--to", "6")
    assert f"only the deployer {sender_of(5)} can create NFTs of {contract}" in not_minter.stderr
    no_token = cluster.command("token", "balance", "0x" + OUTBOX.hex(), "5")
    assert "is not a token: check the address" in no_token.stderr
    assert [each.returncode for each in (again, foreign, not_minter, no_token)] == [1] * 4
