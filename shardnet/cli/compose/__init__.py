"""The code behind the services of docker-compose.yml (docs/guide/compose.md). Each runs with the volume as its working folder.

The service `genesis` runs this package. `volume` creates the network, or compares it with the `variables`. `shardnet node` calls `nodes`
in the other containers. Both apply `privacy`, because Docker can start a node without the service `genesis`.
"""
