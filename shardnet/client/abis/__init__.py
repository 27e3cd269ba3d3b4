"""The ABIs of a project and of the system contracts: names contracts, and decodes calls, results, events and errors.

`load_abis` is the entry point. It reads a project's build folders or the `--abi` paths (see `files` and `formats`) into a `catalog.Abis`.
This object identifies contracts by address or deployed code (see `contracts`), and decodes data into `values.Decoded`. Decoding tries the
contract's own ABI first, then its implementation's if it is a proxy (see `proxies`), then all others. If ABIs of equal priority disagree,
the result is marked as ambiguous. `lookup` finds one contract by its name, for deployment. Commands add the records of
`verified` for code that no artifact has, and after those the ticket shop of `examples`.

ABI files and chain data are both untrusted. Decoding never raises: data that fits no ABI gives None. Every name and every `text` is free
of control characters, so it is safe in a terminal or a log. HTML must still escape it.

Importing this package is cheap. `eth_abi` and the system contracts load with the first decoding.
"""

from shardnet.client.abis.catalog import Abis, load_abis
from shardnet.client.abis.contracts import Contract
from shardnet.client.abis.files import artifact_files
from shardnet.client.abis.values import Argument, Decoded

__all__ = ["Abis", "Argument", "Contract", "Decoded", "artifact_files", "load_abis"]
