"""The production policy of a node that obeys the developer controls (docs/contributing/decisions/development-controls.md).

The entry point is `DeveloperProduction` in `production`. It handles the controls in `events`, which `node.controls` sends through the core.
"""
