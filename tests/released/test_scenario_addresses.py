"""With default parameters, the released contract scenarios deploy the same contracts in the same order and at the same addresses.

An address follows from the contract's code, its constructor arguments and its position in the scenario, so it pins all three.
The expected values were computed with the code of commit 7f578d1e, the last one before scenarios had parameters.
"""

import pytest

from tests.shardnet.apps.scenarios.runs import run_scenario

ADDRESSES = {
    "token": [
        ("token", "0x52e394a11d65867591ead372cc98f7fc9ef5b6f1"),
        ("pool", "0x5c6248e72c7a6456549e221f67ed3e25b299cd36"),
        ("lock", "0x2290768b865fbfb6398c311b5b4095c2c68c2129"),
        ("meter", "0x6b883f51d074ee6017cd177a8a5c86f85c6fe6b9"),
    ],
    "holders": [
        ("token", "0x525cb1a8f47dd35f850622b959cfeffe56961acd"),
        ("vault", "0xaed01226c83599d56df0e1d9f372cd00febc6e60"),
        ("pool", "0xa9de04bdbc73804b5973f4256a817cbf3b956661"),
    ],
    "lending": [
        ("token", "0x8393b205c2eef33921d801f58a373257318525d0"),
        ("pool", "0x2a55f2347cb24e080d365a326a318a98042bfa43"),
        ("vault", "0x3e6f70f061abd5eed5e00b4b576afcd6ae3f9576"),
    ],
    "dao": [("token", "0xc761a790b44de0c4a43cc24a74b71b889240a1ff"), ("dao", "0x69da1e447404d64cdfe2e36781684d293064345c")],
    "art": [
        ("split", "0x2780fbf10867ad942b6b1bf88bf13bb62ababed0"),
        ("nft", "0xf8671dee241afe6c792a6d9aa09ce7e8e4ff4cea"),
        ("market", "0xceb82b8888de434ae2c971ae9e1aefead96f1b93"),
    ],
    "land": [
        ("market", "0x6aaa8471172ebf95058f5a46a83ef2f7a305130b"),
        ("meter", "0xebb6f7dd19f7c66a87a387185d120f6fd0d493f1"),
        ("nft", "0xf11654d3c2ddc762449b33b8a3173b184d5a64a7"),
        ("split", "0x495f799b7e03113e3652b94b9d57a8c0b97da25d"),
        ("split", "0x63c4387f28f1bcd882c9fd408e914c633d04c6d5"),
        ("nft", "0x87a6fd64e2ab73cb9108deb767714fb363680956"),
        ("split", "0xef3b95d6db17e1d000b3ee22c2f67175461a1b24"),
    ],
    "storage": [("deal", "0xe84527a4b4b08ea6c3aff4f614577fde70931265")],
    "data": [
        ("meter", "0xb58672f3fcb4e73a7dfe24166db33f37559aa221"),
        ("split", "0x732e16e53fdc799628802daeffcaeeac7438480a"),
        ("split", "0x827c05effb50a3634f41cbc39c135a636fc82f1e"),
    ],
    "tools": [("meter", "0x1cbe9a0313e3f212beb08fe8539f32680225d6af")],
    "science": [
        ("fund", "0x25c41149af66e38c68d344251ceefb97b67c4e40"),
        ("fund", "0x2e58267d2c42932acfa9a6694b349bd7f3225609"),
        ("split", "0x209008303739de2247513aff76695cf9a4cfb8fd"),
        ("nft", "0x0dd921f588b92e81be18d52fe92ae9931cbb0144"),
        ("market", "0xf1a5e014daa6d99914059874dd2a341b218bc42e"),
    ],
}


SLOW = ("token", "dao", "tools", "science")


@pytest.mark.parametrize("name", [pytest.param(name, marks=pytest.mark.release if name in SLOW else ()) for name in ADDRESSES])
def test_released_scenario_keeps_its_contracts_and_their_addresses(name):
    assert [(contract.name, contract.address) for contract in run_scenario(name).outcome.contracts] == ADDRESSES[name]
