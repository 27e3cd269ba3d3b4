"""Compares the strict endpoint with the published EndpointV2, ULN302 libraries, executor and DVN. Messages go from shard 0 to shard 1."""
