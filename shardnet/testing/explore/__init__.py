"""The part of `Network.explore` that runs in the test's process. The search itself is in `shardnet.dev.exploring`.

`session` sends the scenario to `dev`, and returns or raises the result. `tasks` runs the steps and checks that `dev` asks for.
Every pytest run imports `cautions`, so this file imports nothing.
"""
