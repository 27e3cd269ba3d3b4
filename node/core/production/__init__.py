"""Production policies: when a chain's next block is due, its time, its limits and what it may include.

`Core` gets one `Production`, which gives each chain its policy when the chain is created. The chains ask the policy, and never which kind
it is. There are three kinds (docs/contributing/decisions/dev.md):

- `network`: validators on several nodes, and every observer. Blocks follow the clock and the speed of the other validators.
- `developer`: the node that runs all genesis validators and obeys the developer controls, as `shardnet up --nodes 1` starts it.
- `shardnet.dev.production`: the developer's policy without peers, which builds blocks only on demand.
"""
