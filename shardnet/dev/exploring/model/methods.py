"""The JSON-RPC methods that steps and checks may call during a search over states. The model lacks what all others need."""

READS = frozenset(
    """
    eth_accounts eth_chainId net_version web3_clientVersion shard_getNetwork
    eth_sign personal_sign eth_signTypedData_v4 eth_signTransaction
    eth_call eth_estimateGas eth_fillTransaction eth_gasPrice eth_maxPriorityFeePerGas eth_baseFee
    eth_getBalance eth_getCode eth_getStorageAt eth_getTransactionCount shard_getImplementations
    eth_blockNumber eth_getBlockByNumber eth_getBlockReceipts eth_getLogs
    eth_getTransactionByHash eth_getTransactionReceipt debug_traceTransaction debug_traceCall
    """.split()
)
NETWORK_FIELDS = ("genesisRoot", "shardCount", "faucet", "testAccounts", "codeSizeLimit")
"""The fields of `shard_getNetwork` that no order changes. The model leaves out the heads, fees, pools and reverts."""
WRITES = frozenset(
    """
    eth_sendTransaction eth_sendTransactionSync eth_sendRawTransaction eth_sendRawTransactionSync eth_sendUnsignedTransaction
    dev_increaseTime evm_increaseTime anvil_increaseTime dev_mine evm_mine anvil_mine hardhat_mine
    dev_setBalance anvil_setBalance hardhat_setBalance dev_setCode anvil_setCode hardhat_setCode
    dev_setNonce anvil_setNonce hardhat_setNonce dev_setStorageAt anvil_setStorageAt hardhat_setStorageAt
    """.split()
)
