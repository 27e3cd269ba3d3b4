"""The default funded accounts of a devnet. Their keys are public, so they must never hold anything of value.

They are derived from the test mnemonic along m/44'/60'/0'/0/i (BIP-39, BIP-44), as in other development chains.
"""

from __future__ import annotations

from typing import NamedTuple

from primitives.errors import StartupRefused

TEST_MNEMONIC = "test test test test test test test test test test test junk"
DERIVATION_PATH = "m/44'/60'/0'/0/"
COIN = 10**18
"""One coin in wei."""
GRANT_WEI = 100 * COIN
"""Amount in wei that the faucet sends for each request."""
TEST_ACCOUNT_COINS = 10_000
"""Initial balance of each test account on every shard, in coins."""
FAUCET_COINS = 1_000_000_000
"""Initial balance of the faucet on every shard, in coins."""
JOB_RUNNER = bytes.fromhex("000000000000000000000000000000000000a0b5")
"""The account from which `dev` and `explore` run adapters' jobs, so that no test account's nonce or balance changes. It has no key."""


class DevAccount(NamedTuple):
    """An address and its private key."""

    address: str
    """The address with its EIP-55 checksum."""
    key: str


TEST_ACCOUNTS = (
    DevAccount("0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266", "0xac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80"),
    DevAccount("0x70997970C51812dc3A010C7d01b50e0d17dc79C8", "0x59c6995e998f97a5a0044966f0945389dc9e86dae88c7a8412f4603b6b78690d"),
    DevAccount("0x3C44CdDdB6a900fa2b585dd299e03d12FA4293BC", "0x5de4111afa1a4b94908f83103eb1f1706367c2e68ca870fc3fb9a804cdab365a"),
    DevAccount("0x90F79bf6EB2c4f870365E785982E1f101E93b906", "0x7c852118294e51e653712a81e05800f419141751be58f605c371e15141b007a6"),
    DevAccount("0x15d34AAf54267DB7D7c367839AAf71A00a2C6A65", "0x47e179ec197488593b187f80a00eb0da91f1b9d0b13f8733639f19c30a34926a"),
    DevAccount("0x9965507D1a55bcC2695C58ba16FB37d819B0A4dc", "0x8b3a350cf5c34c9194ca85829a2df0ec3153be0318b5e2d3348e872092edffba"),
    DevAccount("0x976EA74026E726554dB657fA54763abd0C3a0aa9", "0x92db14e403b83dfe3df233f83dfa3a0d7096f21ca9b0d6d6b8d88b2b4ec1564e"),
    DevAccount("0x14dC79964da2C08b23698B3D3cc7Ca32193d9955", "0x4bbbf85ce3377467afe5d46f804f221813b2bb87f24d81f60f1fcdbf7cbf4356"),
    DevAccount("0x23618e81E3f5cdF7f54C3d65f7FBc0aBf5B21E8f", "0xdbda1821b80551c9d65939329250298aa3472ba22feea921c0cf5d620ea67b97"),
    DevAccount("0xa0Ee7A142d267C1f36714E4a8F75612F20a79720", "0x2a871d0798f97d79848a013d4936a73bf4cc922c825d33c1cf7073dff6d409c6"),
)
FAUCET_ACCOUNT = DevAccount(
    "0xBcd4042DE499D14e55001CcbB24a551F3b954096", "0xf214f2b2cd398c806f84e317254e0f0b801d0643303237d97a22a48e01628897"
)
"""The account from which the faucet pays. It is the eleventh account of the test mnemonic."""


def derive_accounts(mnemonic: str, path: str, count: int) -> tuple[DevAccount, ...]:
    """Return the first `count` accounts of a phrase. `path` ends with a slash. Raise StartupRefused if the phrase or path is invalid."""
    known = TEST_ACCOUNTS[:count] if (mnemonic, path) == (TEST_MNEMONIC, DERIVATION_PATH) else ()
    if len(known) == count:
        return known
    # These imports take half a second.
    from eth_account.hdaccount import key_from_seed, seed_from_mnemonic
    from eth_keys.datatypes import PrivateKey
    from eth_utils import ValidationError

    try:
        seed = seed_from_mnemonic(mnemonic, "")
    except (ValidationError, ValueError):  # its message quotes the phrase
        raise StartupRefused("--mnemonic is not a BIP-39 phrase: check its words and their order, and put it in quotes") from None
    try:
        keys = [PrivateKey(key_from_seed(seed, f"{path}{index}")) for index in range(len(known), count)]
    except (ValidationError, ValueError) as error:
        raise StartupRefused(f'--derivation-path {path} is not a BIP-32 path: write one like "{DERIVATION_PATH}"') from error
    return (*known, *(DevAccount(key.public_key.to_checksum_address(), key.to_hex()) for key in keys))
