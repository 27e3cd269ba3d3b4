"""The built-in scenarios. Each module of this package is one script, written like a user's file (docs/apps/own-scenario.md).

To add a scenario, add its module here, and its name to `OF_CONTRACTS` or `OF_NETWORK`.
"""

OF_NETWORK = {
    "fees": "A crowd that makes a shard expensive, and who gets its fees",
    "inflation": "New coins against burned ones, before and after a vote",
    "staking": "Delegators, commissions, and a validator that is slashed",
}
"""Scenarios about the network's own economy, such as fees and staking. They need a network with small blocks and short epochs."""
OF_CONTRACTS = {
    "token": "A token that is sold, used, burned and unlocked",
    "holders": "Fees of trades for those who stake a token",
    "lending": "Interest, liquidation, and the price of liquidity",
    "dao": "A treasury, votes, and a raid that fails",
    "art": "NFT sales and royalties",
    "land": "A place with five incomes",
    "storage": "Storage that is paid by the proof",
    "data": "Data sold with the consent of those it is about",
    "tools": "Calls of a node, paid by signed vouchers",
    "science": "Research funded by milestones, and its licences",
    "farming": "Yield farming: trading fees, token rewards and dilution",
    "subscribe": "A subscription compared with paying per call",
}
"""Scenarios that use the bundled contracts in shard/contracts/kit. They need no special network."""
NAMES = OF_NETWORK | OF_CONTRACTS
"""The one-line description of every scenario, by name."""
