"""The addresses of the standard tokens and the adapters on a new development chain. Programs have them as constants."""

from shardnet.testing import connect
from tests.released.devnet import command

TOKENS = {"token": (), "NFT": ("--nft",), "NFT with a royalty": ("--nft", "--royalty", "5")}
ADAPTERS = ("layerzero", "hyperlane", "erc7786")


def describe(url: str) -> dict[str, str]:
    """Deploy each contract on the unused chain at `url`, and return its address."""
    found = {}
    for name, options in TOKENS.items():
        deployed = command("token", "deploy", "--from", "0", *options, "--rpc", url)
        assert deployed.code == 0, deployed.lines
        found[f"{name} of the command"] = next(line["address"] for line in deployed.lines if line["step"] == "deployed")
    with connect(url) as network:
        found["token of shardnet.testing"] = network.deploy_token("Gold", "GLD", 1000).address
        found["NFT of shardnet.testing"] = network.deploy_nft("Stones", "STN").address
        found |= {standard: network.adapter(standard).address for standard in ADAPTERS}
        for standard in ADAPTERS:
            adapter = network.adapter(standard, strict=True)
            found[f"strict {standard}"] = adapter.address
            found |= {f"{role} of strict {standard}": contract.address for role, contract in adapter.contracts.items()}
        mailbox = network.adapter("hyperlane", strict=True, relayer_gas=True)
        found["hyperlane with the relayer's gas"] = mailbox.address
        found |= {f"{role} of hyperlane with the relayer's gas": contract.address for role, contract in mailbox.contracts.items()}
    return found
