"""The production policy of a network's validators and observers. The entry point is `NetworkProduction` in `production`."""
