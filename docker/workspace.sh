#!/bin/sh
# The image's command `workspace`: runs a command, or else a shell, in a folder where `shardnet` finds the network and the contracts.
cd "$(dirname "$0")/../workspace" && exec "${@:-bash}"
