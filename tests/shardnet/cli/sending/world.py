"""The network of a test, and ways to run commands on it."""

import json
import re

from tests.shardnet.cli.test_commands import run

RETRY_ADVICE = re.compile(r"try again|retry (later|once)|\b(it|command|transaction) again")


class World:
    def __init__(self, dev, proxy, stage, capsys):
        self.dev = dev
        self.proxy = proxy
        self.stage = stage
        self.url = proxy.before(dev.url)
        self._capsys = capsys

    def prepare(self, words):
        """Run a command that must succeed, without the proxy. Return its last line of JSON."""
        code = run(*words.split(), "--rpc", self.dev.url, "--json")
        output = self._capsys.readouterr()
        assert code == 0, output
        return json.loads(output.out.splitlines()[-1])

    def serve(self, words, ready):
        """Start a service without the proxy, and return its output once that contains `ready`."""
        process = self.stage.start(*words.split(), "--rpc", self.dev.url, ready=ready)
        assert not process.has_ended, process.output
        return process.output

    def run(self, words):
        """Run a command through the proxy. Return its exit code and its error, which --json must report too."""
        code = run(*words.split(), "--rpc", self.url, "--json")
        output = self._capsys.readouterr()
        self.warnings = [line for line in output.err.splitlines() if line.startswith("warning: ")]
        if code == 0:
            return 0, ""
        error = json.loads(output.out.splitlines()[-1])["error"]
        assert output.err.splitlines()[-1] == f"error: {error}"
        return code, error
