"""Weighted Simplex consensus, the same engine for every chain (docs/reference/protocol/consensus.md#simplex).

`Simplex` runs one instance: one chain under one committee. It takes events and returns effects (`events`), and does no I/O. `intake`
validates peer messages, `duties` proposes and runs the timers, and `voting` signs. `Turn` orders the effects so that a vote is on disk
before it is sent. A validator never votes both nullify and finalize in one view, not even across a crash.

Deviations from the paper (Chan and Pass, "Simplex Consensus", 2023):

- A quorum is more than two thirds of the weight, not of the validators. Leaders are drawn by weight.
- Nullify votes replace dummy blocks. A proposal carries one block and its parent's certificate, not a whole notarized chain.
- Certificates are BLS aggregates. Missing blocks and certificates are fetched from peers.
- The network may lose messages, so votes and certificates are retransmitted.
- A leader waits for the block time, and longer on an idle chain. Peers with pending work end the idle wait with an unsigned wake message.
- There are two timers, for the proposal and for the whole view. Delta backs off after failed views.
- A view is nullified at once if its proposal is invalid, or its leader nullified it or has been silent.
- Committees change. An instance ends with a boundary block, which is proposed again until it is final.
- Validators restart from a vote log, and contradicting votes become slashing evidence.
"""

from consensus.simplex.engine import Simplex
from consensus.simplex.events import BlockInfo, ChainView, Effect, Event, Verdict

__all__ = ["BlockInfo", "ChainView", "Effect", "Event", "Simplex", "Verdict"]
