"""Runs a project's forge script on one shard, and names the contracts that it creates.

`running.run_script` is the entry point. `forge` lets forge simulate the script under the chain id that the script expects, and reads the
transactions of that dry run. `running` sends them to the shard. `naming` matches the created contracts with the project's artifacts.
`secrets` removes keys from forge's errors.

Forge never broadcasts. So a real key in the project's `.env` signs no transaction, and a script that selects a real chain sends nothing
there (docs/contributing/decisions/kit.md).
"""
