"""A walk's own record of who should have gained or lost how much."""

from collections import Counter


class Ledger:
    """Compares the balances of `parties` with what they had at the start, and with the gains that the walk expects."""

    def __init__(self, parties, assets):
        self._start = {(party, asset): party.holds(asset) for party in parties for asset in assets}
        self._expected = Counter()

    def add(self, party, asset, amount):
        """Record that a party has become entitled to `amount`, or has paid it if it is negative."""
        self._expected[party, asset] += amount

    def move(self, payer, payee, asset, amount):
        self.add(payer, asset, -amount)
        self.add(payee, asset, amount)

    def expected(self, party, asset):
        return self._expected[party, asset]

    def gain(self, party, asset):
        """Return by how much a party's real balance has grown since the start."""
        return party.holds(asset) - self._start[party, asset]

    def check(self, tolerance):
        """Assert that every real gain is within `tolerance(party, asset)` of the expected one."""
        for party, asset in self._start:
            gain, expected = self.gain(party, asset), self.expected(party, asset)
            assert abs(gain - expected) <= tolerance(party, asset), f"{party.name} gained {gain} of {asset.name}, and not {expected}"
