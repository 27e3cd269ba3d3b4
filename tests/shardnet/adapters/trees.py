"""Scenarios for call trees. Each returns the hash to trace. The tests of the commands and of the explorer share them."""

import re
from inspect import cleandoc

from primitives.dev_accounts import COIN
from shardnet.testing import Network
from tests.shardnet.adapters.support import Mode, deliver_all, lz_options, padded, send, send_oft, skip_next_delivery, wired_oapp

SCENARIOS = {}
"""Each scenario's function by its name. Its docstring is the outline of its folded tree, below the first line."""


def scenario(function):
    SCENARIOS[function.__name__] = function
    return function


def expected_outline(name: str, network: Network) -> str:
    """Return the outline of a scenario's tree for the kind of adapters that the network provides."""
    text = cleandoc(SCENARIOS[name].__doc__)
    if not network.adapter("erc7786").strict:
        return text
    # A native drop is a job, which calls the recipient.
    text = text.replace(" transfer to shard 1", " call to shard 1\n  ADDRESS")
    return re.sub(r"\b(LayerZeroEndpoint|HyperlaneMailbox|Erc7786Gateway)\b", r"Strict\1", text)


def recorder(network: Network, mode: Mode = Mode.ACCEPT, name: str = "Recorder"):
    found = network.deploy(name, shard=1)
    if mode != Mode.ACCEPT:
        found.write.setMode(mode, b"")
    return found


def without_totals(printed: str) -> str:
    return printed.partition("\n\n")[0]


def outline(tree: str) -> str:
    """Reduce a printed tree to the kind of each line and its failure mark, indented by one space per level. Drop the first line."""
    lines = []
    for line in without_totals(tree).splitlines()[1:]:
        prefix, text = re.fullmatch(r"([│├└─ ]*)(.*)", line).groups()
        if text.startswith("job "):
            label = "job " + re.search(r"done|failed|fails|succeeds|blocked|waiting|waits|sent again|undelivered(?=:)", text)[0]
        elif text.startswith("("):
            label = "(command)" if "jobs --retry 0x" in text else "(remark)"
        else:
            label = re.match(r"(later, )?(transaction|\w+ to shard \d|event \w+|[\w.…]+)", text)[0] + " ✗" * ("✗" in text)
        lines.append(" " * (len(prefix) // 3 - 1) + re.sub(r"0x\w+…\w+", "ADDRESS", label))
    return "\n".join(lines)


@scenario
def oft_transfer(network):
    """
    OmniToken.send
     event Transfer
     LayerZeroEndpoint.send
      call to shard 1
       OmniToken.lzReceive
        event Transfer
        event OFTReceived
     event OFTSent
    """
    token = wired_oapp(network, "OmniToken")
    return send_oft(token.on[0], network.adapter("layerzero").ids[1], network.accounts[1], COIN).hash


@scenario
def oft_transfer_that_is_retried(network):
    """
    OmniToken.send
     event Transfer
     LayerZeroEndpoint.send
      call to shard 1
       OmniToken.lzReceive ✗
       job done
        later, transaction
         LayerZeroEndpoint.execute
          OmniToken.lzReceive
           event Transfer
           event OFTReceived
     event OFTSent
    """
    token = wired_oapp(network, "OmniToken")
    sent = send_oft(token.on[0], network.adapter("layerzero").ids[1], network.accounts[1], COIN, lz_options(gas=20_000))
    network.run_job(*network.jobs(), gas=200_000)
    return sent.hash


@scenario
def compose_with_coins_and_a_native_drop(network):
    """
    LayerZeroEndpoint.send
     transfer to shard 1
     call to shard 1
      Recorder.lzReceive
       event Received
       LayerZeroEndpoint.sendCompose
      job done
       later, call to shard 1
        Recorder.lzCompose
         event Received
    """
    options = {"value": COIN, "composes": [(0, 600_000, 5)], "drops": [(network.accounts[1], 7)]}
    return send(network.adapter("layerzero"), 0, 1, recorder(network).address, b"compose", **options).hash


@scenario
def several_parts_and_a_job_that_dev_runs(network):
    """
    HyperlaneMailbox.dispatch
     call to shard 1
      job done
       later, transaction
        HyperlaneMailbox.execute
         Recorder.handle
          event Received
    """
    return send(network.adapter("hyperlane"), 0, 1, recorder(network).address, bytes(6000), gas=3_000_000).hash


@scenario
def job_that_fails_twice(network):
    """
    Erc7786Gateway.sendMessage
     call to shard 1
      Recorder.receiveMessage ✗
      job failed
       later, transaction
        Erc7786Gateway.execute
         Recorder.receiveMessage ✗
       (command)
    """
    sent = send(network.adapter("erc7786"), 0, 1, recorder(network, Mode.REVERT).address, b"a")
    network.run_job(*network.jobs())
    return sent.hash


@scenario
def compose_that_is_too_long_for_a_delivery(network):
    """
    LayerZeroEndpoint.send
     call to shard 1
      job done
       later, transaction
        LayerZeroEndpoint.execute
         Recorder.lzReceive
          event Received
          LayerZeroEndpoint.sendCompose
        job done
         later, transaction
          LayerZeroEndpoint.execute
           Recorder.lzCompose
            event Received
    """
    return send(network.adapter("layerzero"), 0, 1, recorder(network).address, b"compose" + bytes(4_000), composes=[(0, 100_000, 0)]).hash


@scenario
def retry_by_the_standards_function(network):
    """
    LayerZeroEndpoint.lzReceive
     Recorder.lzReceive
      event Received
    job done
     (remark)
    """
    endpoint = network.adapter("layerzero")
    app = recorder(network, Mode.REVERT)
    send(endpoint, 0, 1, app.address, b"a")
    app.write.setMode(Mode.ACCEPT, b"")
    origin = (endpoint.ids[0], padded(network.accounts[0]), 1)
    return endpoint.on[1].write.lzReceive(origin, app, network.jobs()[0].id, b"a", b"").hash


@scenario
def recipient_without_code(network):
    """
    HyperlaneMailbox.dispatch
     call to shard 1
      HyperlaneMailbox.runJob ✗
      job failed
       (command)
    """
    return send(network.adapter("hyperlane"), 0, 1, network.accounts[1], b"a").hash


@scenario
def blocked_job(network):
    """
    LayerZeroEndpoint.send
     call to shard 1
      job blocked
       (command)
    """
    app = recorder(network, Mode.REVERT, "OrderedRecorder")
    return [send(network.adapter("layerzero"), 0, 1, app.address, b"a", is_ordered=True) for _ in range(2)][1].hash


@scenario
def held_job(network):
    """
    HyperlaneMailbox.dispatch
     call to shard 1
      job waiting
       (command)
    """
    network.hold_jobs()
    return send(network.adapter("hyperlane"), 0, 1, recorder(network).address, b"a").hash


@scenario
def undelivered_message(network):
    """
    HyperlaneMailbox.dispatch
     call to shard 1
      HyperlaneMailbox.arrive ✗
      job undelivered
       (command)
    """
    app = recorder(network)
    network.hold_messages()
    sent = send(network.adapter("hyperlane"), 0, 1, app.address, b"a")
    skip_next_delivery(network, 0, 1)
    deliver_all(network)
    network.release_messages()
    return sent.hash


@scenario
def resent_message(network):
    """
    HyperlaneMailbox.dispatch
     call to shard 1
      HyperlaneMailbox.arrive ✗
      job sent again
       later, transaction
        HyperlaneMailbox.resend
         call to shard 1
          Recorder.handle
           event Received
    """
    hash = undelivered_message(network)
    network.run_job(*network.jobs())
    return hash


@scenario
def security_module_that_rejects_and_then_accepts(network):
    """
    StrictHyperlaneMailbox.dispatch
     call to shard 1
      GuardedRecorder.verify ✗
      job done
       later, transaction
        StrictHyperlaneMailbox.execute
         GuardedRecorder.verify
         GuardedRecorder.handle
          event Received
    """
    app = recorder(network, Mode.REVERT, "GuardedRecorder")
    sent = send(network.adapter("hyperlane", strict=True), 0, 1, app.address, b"a")
    app.write.setMode(Mode.ACCEPT, b"")
    network.run_job(*network.jobs())
    return sent.hash


def imitated_send(network: Network) -> str:
    """Send a message through a mailbox whose code has one further word, and which is therefore no adapter. Return the hash."""
    mailbox = network.adapter("hyperlane")
    app = recorder(network)
    for shard in network.shards:
        shard.rpc("anvil_setCode", mailbox.address, shard.rpc("eth_getCode", mailbox.address, "latest") + "00" * 32)
    return send(mailbox, 0, 1, app.address, b"a").hash
