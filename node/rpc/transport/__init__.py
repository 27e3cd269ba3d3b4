"""The HTTP and WebSocket server that carries JSON-RPC.

`server` listens and admits connections through `connection_limits`. `connection` speaks HTTP/1.1 and hands upgrades to `websocket`.
Both pass requests to `app`, which routes them to an endpoint's dispatcher. A failure in one connection never affects another.
"""
