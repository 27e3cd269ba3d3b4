"""The part of llvmlite in use."""

__version__: str
