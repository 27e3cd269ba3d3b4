"""The setting `trusted_root`: a beacon block that the operator vouches for (docs/reference/configuration.md#trusted-root)."""

from __future__ import annotations

import re
from typing import NamedTuple

_FORM = re.compile(r"(\d{1,18}):0x([0-9a-fA-F]{64})", re.ASCII)
TRUST_REMEDY = "copy the trusted root that `shardnet status` prints for a node that you trust"


class TrustedBlock(NamedTuple):
    """A beacon block that the operator trusts. It must be genesis or at an epoch boundary, because peers may prune other blocks."""

    height: int
    root: bytes

    def text(self) -> str:
        """Return the block in the form that `parse_trusted_root` reads."""
        return f"{self.height}:0x{self.root.hex()}"

    def conflict(self, height: int, root: bytes | None) -> str:
        """Return an error message if the finalized block (`height`, `root`) contradicts this trusted block, or else an empty string."""
        if height != self.height or root == self.root:
            return ""
        return f"block {height} is not the trusted_root; {TRUST_REMEDY}, or else start with an empty data folder and other peers"


def parse_trusted_root(text: str) -> TrustedBlock:
    """Return the block that `HEIGHT:0xROOT` names. Raise `ValueError` if the text has another form."""
    found = _FORM.fullmatch(text.strip())
    if found is None:
        raise ValueError(f"{text[:90]!r} is not of the form HEIGHT:0xROOT: {TRUST_REMEDY}")
    return TrustedBlock(int(found[1]), bytes.fromhex(found[2]))
