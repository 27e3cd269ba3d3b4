"""The environment of the shared suite: a chain, a provider in front of it, and the application's processes."""

import subprocess
import time

from node.hosting.predeployed import DETERMINISTIC_DEPLOYER
from shard.contracts.artefacts import DEPLOYER
from shardnet.client.rpc import ShardClient
from tests.shardnet.dev.support import COMMAND
from tests.waiting import HANG_TIMEOUT_SECONDS

OLD_TIMESTAMP = 1_700_000_000
"""The genesis time of `dev` in the suite. It is years ago, so that an application fails if it uses the machine's clock."""


class Process:
    """A `shardnet` command that runs in the background."""

    def __init__(self, words, folder, log):
        self._log = log
        self.may_exit = False
        """True once the test has killed the process or waited for its exit."""
        with log.open("wb") as file:
            self.process = subprocess.Popen([*COMMAND, *map(str, words)], cwd=folder, stdin=subprocess.DEVNULL, stdout=file, stderr=file)

    @property
    def output(self):
        """Return the standard output and error so far."""
        return self._log.read_text()

    @property
    def has_ended(self):
        return self.process.poll() is not None

    def kill(self):
        self.may_exit = True
        self.process.kill()
        self.process.wait()

    def wait(self):
        """Wait until the process exits, and return its exit code."""
        self.may_exit = True
        return self.process.wait(HANG_TIMEOUT_SECONDS)


class Stage:
    """`chain` reaches the followed chain directly, for users and for the test. The application reaches it at `provider.url`."""

    def __init__(self, dev, client, provider, folder):
        self.dev, self.client, self.chain, self.provider, self.folder = dev, client, ShardClient(client), provider, folder
        self.processes = []

    def start(self, *words, ready=None):
        """Start a command in the stage's folder. With `ready`, wait until it prints that text or ends."""
        process = Process(words, self.folder, self.folder / f"{len(self.processes)}.log")
        self.processes.append(process)
        if ready is not None:
            self.wait_for(f"the text {ready!r}", lambda: process.has_ended or ready in process.output)
        return process

    def kill(self):
        """End all commands with SIGKILL."""
        for process in self.processes:
            process.kill()

    @property
    def output(self):
        return "\n---\n".join(process.output for process in self.processes)

    def wait_for(self, what, fetch):
        """Poll `fetch` and return its first true result. Fail at once if a command has exited by itself."""
        deadline = time.monotonic() + HANG_TIMEOUT_SECONDS
        while True:
            exited = [each for each in self.processes if each.has_ended and not each.may_exit]
            if value := fetch():
                return value
            assert not exited, f"a command exited while the test waited for {what}:\n{self.output}"
            assert time.monotonic() < deadline, f"waited in vain for {what}:\n{self.output}"
            time.sleep(0.1)

    def wait_for_calls(self, method, count):
        """Wait until the application has called `method` another `count` times, which shows that it has polled the chain."""
        wanted = self.provider.count(method) + count
        self.wait_for(f"{count} calls of {method}", lambda: self.provider.count(method) >= wanted)

    def reset(self):
        """Reset the followed chain, with automine on."""
        self.chain.call("anvil_reset")
        self.chain.call("evm_setAutomine", True)
        if self.chain.call("eth_getCode", DEPLOYER, "latest") == "0x":  # anvil drops it
            self.chain.call("anvil_setCode", DEPLOYER, "0x" + DETERMINISTIC_DEPLOYER.code.hex())

    def mine(self, count=1):
        self.chain.call("anvil_mine", hex(count))

    def jump(self, seconds):
        """Move the followed chain's clock forward, without a block."""
        self.chain.call("evm_increaseTime", seconds)

    def nonce(self, account, tag="latest"):
        return int(self.chain.call("eth_getTransactionCount", account, tag), 16)

    def pooled(self, account):
        """Return the account's transactions in the pool."""
        pool = self.chain.call("txpool_content")
        found = [each for part in ("pending", "queued") for owner, each in pool[part].items() if owner.lower() == account.lower()]
        return [transaction for each in found for transaction in each.values()]
