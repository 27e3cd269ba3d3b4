"""Runs a sequence on a new fork of the source."""

from typing import Any

from tests.shardnet.dev.differential.contracts import COINBASE
from tests.shardnet.dev.differential.forks.source import Source
from tests.shardnet.dev.differential.forks.steps import Inherited
from tests.shardnet.dev.differential.nodes import ANVIL, Node
from tests.shardnet.dev.differential.session import Outcome, Session
from tests.shardnet.dev.differential.steps import Step


class ForkSession(Session):
    """A session on a node that was just started as a fork of block `forked`. Only the coinbase is set; the rest is inherited."""

    def __init__(self, node: Node, source: Source, forked: int, *, is_anvil: bool) -> None:
        super().__init__(node, ANVIL, is_peer=is_anvil)
        self._source = source
        self._begin_at(forked)

    def _begin_at(self, forked: int) -> None:
        self._first_height = forked
        self._height = forked
        self._created["transaction"] = self._source.transactions(forked)[-3:]
        self._mined.update(self._created["transaction"])
        self._names |= {sent: sent for sent in self._source.transactions(forked)}

    def prepare(self) -> None:
        self._call("anvil_setCoinbase", COINBASE)
        self._observe()

    def perform(self, index: int, step: Step) -> Outcome:
        if isinstance(step, Inherited):
            outcome = _exact(self._request(step.method, *step.params))
            return outcome | {"matches_source": outcome == _exact(self._source.node.request(step.method, step.params))}
        if step.method != "anvil_reset":
            return super().perform(index, step)
        forked = step.params[0]["forking"]["blockNumber"]
        self._created["snapshot"].clear()
        self._begin_at(forked)
        outcome = super().perform(index, step)
        if self._is_real_anvil:  # It keeps the gas limit from before the reset, and derives the next base fee from that.
            self._call("evm_setBlockGasLimit", self._source.blocks[forked]["gasLimit"])
            self._call("anvil_setNextBlockBaseFeePerGas", self._source.blocks[forked + 1]["baseFeePerGas"])
        self.prepare()
        return outcome


def _exact(response: dict[str, Any]) -> Outcome:
    if (error := response.get("error")) is not None:
        return {"code": error["code"], "data": error.get("data"), "message": error["message"]}
    return {"result": response["result"]}
