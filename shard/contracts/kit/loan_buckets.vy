# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Sums of debt and collateral, grouped by the ratio between the two.
@notice A vault must know how much of its debt is not covered, but it cannot loop over all borrowers. Interest and price changes affect all
        loans alike, so a loan's ratio of scaled debt to collateral changes only when that loan does. Each ratio falls into one of 65,536
        buckets, which are at most 0.4 % wide. The buckets are the leaves of a tree with 16 children per node, and each node holds the sums
        below it. An update writes 4 nodes and a query reads at most 64, however many loans there are.
"""

struct Sums:
    scaled: uint256
    collateral: uint256

LEVELS: constant(uint256) = 4
# A node packs both sums into one slot. The caller keeps all collateral below 2 ** 112, and all scaled debt below 2 ** 144.
COLLATERAL_BITS: constant(uint256) = 112
# Ratios are fixed-point numbers with this many binary places.
RATIO_BITS: constant(uint256) = 72

# By level, where 0 holds the buckets, and by position in that level.
nodes: HashMap[uint256, HashMap[uint256, uint256]]


@internal
def _add(scaled: uint256, collateral: uint256):
    if scaled > 0:
        bucket: uint256 = self._bucket(scaled, collateral)
        for level: uint256 in range(LEVELS):
            self.nodes[level][bucket >> (4 * level)] += (scaled << COLLATERAL_BITS) | collateral


@internal
def _remove(scaled: uint256, collateral: uint256):
    if scaled > 0:
        bucket: uint256 = self._bucket(scaled, collateral)
        for level: uint256 in range(LEVELS):
            self.nodes[level][bucket >> (4 * level)] -= (scaled << COLLATERAL_BITS) | collateral


@internal
@view
def _at_and_above(scaled: uint256, collateral: uint256) -> (Sums, Sums):
    """
    Returns the sums of the bucket that contains the given ratio, and the sums of all higher buckets.
    """
    bucket: uint256 = self._bucket(scaled, collateral)
    at: uint256 = 0
    above: uint256 = 0
    for depth: uint256 in range(LEVELS):
        level: uint256 = LEVELS - 1 - depth
        position: uint256 = bucket >> (4 * level)
        for sibling: uint256 in range(position + 1, (position | 15) + 1, bound=15):
            above += self.nodes[level][sibling]
        at = self.nodes[level][position]
        if at == 0:
            break
    return self._unpack(at), self._unpack(above)


@internal
@pure
def _bucket(scaled: uint256, collateral: uint256) -> uint256:
    """
    Returns the ratio as a 16-bit floating-point number: the position of its highest bit, followed by its next 8 bits.
    """
    ratio: uint256 = max((scaled << RATIO_BITS) // collateral, 256)
    highest: uint256 = 0
    for step: uint256 in [128, 64, 32, 16, 8, 4, 2, 1]:
        if ratio >> (highest + step) > 0:
            highest += step
    return (highest << 8) | ((ratio >> (highest - 8)) & 255)


@internal
@pure
def _unpack(node: uint256) -> Sums:
    return Sums(scaled=node >> COLLATERAL_BITS, collateral=node % 2 ** COLLATERAL_BITS)
