# pragma version ==0.4.3
# pragma evm-version prague
"""
@title Messages between two chains (ERC-7786), in order and once.
@notice The gateways have the same address on both chains. Each folds the ids of its messages into a hash. A witness on the other chain,
        the light client or named accounts, vouches for that hash. So a relayer can stop and repeat, but not invent, skip or reorder.
"""

interface Witness:
    def word(chain_id: uint256, account: address, slot: bytes32) -> bytes32: view

PAYLOAD: constant(uint256) = 1024
ADDRESS: constant(uint256) = 58
BATCH: constant(uint256) = 8
# Of a call, whoever relays it: so nobody can make one fail by giving less.
CALL_GAS: constant(uint256) = 600_000
# With what two nested calls hold back (EIP-150), and what it takes to record a failure.
DELIVERY_GAS: constant(uint256) = CALL_GAS + CALL_GAS // 16 + 50_000
RECEIVED: constant(bytes4) = method_id("receiveMessage(bytes32,bytes,bytes)", output_type=bytes4)

struct Message:
    sender: address
    recipient: address
    payload: Bytes[PAYLOAD]

event MessageSent:
    sendId: indexed(bytes32)
    sender: Bytes[ADDRESS]
    recipient: Bytes[ADDRESS]
    payload: Bytes[PAYLOAD]
    value: uint256
    attributes: DynArray[Bytes[4], 1]

event Received:
    id: indexed(bytes32)
    number: uint256
    success: bool

# The hash after each message, by the number of messages so far. It stays in the first slot, where the other chain looks it up.
accumulators: public(HashMap[uint256, bytes32])
sent: public(uint256)
# Block of each message, by number from 1 on.
sentAt: public(HashMap[uint256, uint256])
received: public(uint256)
receivedHash: public(bytes32)
# Messages whose call failed.
failed: public(HashMap[bytes32, bool])
peerChain: public(uint256)
witness: public(Witness)
OWNER: immutable(address)


@deploy
def __init__(owner: address, name: bytes32):
    """
    @notice `owner` connects the gateway once. `name` tells bridges apart.
    """
    OWNER = owner


@external
def connect(chain_id: uint256, witness: Witness):
    """
    @notice Names the other chain, and who vouches for it here.
    """
    assert msg.sender == OWNER, "only the owner"
    assert self.peerChain == 0 and chain_id != 0 and chain_id != chain.id, "connected, or the same chain"
    self.peerChain = chain_id
    self.witness = witness


@external
@pure
def supportsAttribute(selector: bytes4) -> bool:
    """
    @notice There are no attributes.
    """
    return False


@external
@view
def addressThere(account: address) -> Bytes[ADDRESS]:
    """
    @notice An account of the other chain as an interoperable address (ERC-7930).
    """
    return self._interoperable(self.peerChain, account)


@external
@payable
def sendMessage(recipient: Bytes[ADDRESS], payload: Bytes[PAYLOAD], attributes: DynArray[Bytes[36], 1]) -> bytes32:
    """
    @notice Sends a message to a contract of the other chain. The id that it returns is needed to relay it.
    """
    if len(attributes) > 0:
        raw_revert(concat(method_id("UnsupportedAttribute(bytes4)"), slice(concat(attributes[0], empty(bytes32)), 0, 4), empty(bytes28)))
    assert msg.value == 0, "send coins through the lockbox"
    assert self.peerChain != 0, "not connected"
    assert len(recipient) > 20, "recipient"
    to: address = convert(convert(slice(recipient, len(recipient) - 20, 20), bytes20), address)
    assert keccak256(recipient) == keccak256(self._interoperable(self.peerChain, to)), "not an account of the other chain"
    number: uint256 = self.sent + 1
    id: bytes32 = self._id(chain.id, number, Message(sender=msg.sender, recipient=to, payload=payload))
    self.accumulators[number] = keccak256(concat(self.accumulators[self.sent], id))
    self.sent = number
    self.sentAt[number] = block.number
    sender: Bytes[ADDRESS] = self._interoperable(chain.id, msg.sender)
    log MessageSent(sendId=id, sender=sender, recipient=recipient, payload=payload, value=0, attributes=[])
    return id


@external
@nonreentrant
def receive(messages: DynArray[Message, BATCH]):
    """
    @notice Delivers the next messages of the other chain. A call that fails is kept and holds up nothing.
    """
    ids: DynArray[bytes32, BATCH] = []
    hash: bytes32 = self.receivedHash
    number: uint256 = self.received
    for message: Message in messages:
        number += 1
        id: bytes32 = self._id(self.peerChain, number, message)
        ids.append(id)
        hash = keccak256(concat(hash, id))
    assert len(messages) > 0, "no messages"
    slot: bytes32 = keccak256(concat(empty(bytes32), convert(number, bytes32)))
    assert staticcall self.witness.word(self.peerChain, self, slot) == hash, "nobody vouches for these messages"
    self.received = number
    self.receivedHash = hash
    for i: uint256 in range(len(messages), bound=BATCH):
        success: bool = self._deliver(ids[i], messages[i])
        self.failed[ids[i]] = not success
        log Received(id=ids[i], number=number - len(messages) + i + 1, success=success)


@external
@nonreentrant
def retry(number: uint256, message: Message):
    """
    @notice Repeats a call that failed.
    """
    id: bytes32 = self._id(self.peerChain, number, message)
    assert self.failed[id], "nothing to repeat"
    self.failed[id] = False
    assert self._deliver(id, message), "it fails again"
    log Received(id=id, number=number, success=True)


@external
def deliver(id: bytes32, message: Message):
    """
    @notice Only for the gateway itself. Calls the receiver, and reverts all its effects unless it returns its selector (ERC-7786).
    """
    assert msg.sender == self, "only the gateway"
    sender: Bytes[ADDRESS] = self._interoperable(self.peerChain, message.sender)
    data: Bytes[PAYLOAD + 260] = abi_encode(id, sender, message.payload, method_id=RECEIVED)
    success: bool = False
    answer: Bytes[32] = b""
    success, answer = raw_call(message.recipient, data, max_outsize=32, gas=CALL_GAS, revert_on_failure=False)
    assert success and len(answer) == 32 and convert(answer, bytes32) == convert(RECEIVED, bytes32), "not received"


@internal
@view
def _id(chain_id: uint256, number: uint256, message: Message) -> bytes32:
    return keccak256(abi_encode(chain_id, self, number, message.sender, message.recipient, keccak256(message.payload)))


@internal
def _deliver(id: bytes32, message: Message) -> bool:
    data: Bytes[PAYLOAD + 196] = abi_encode(id, message, method_id=method_id("deliver(bytes32,(address,address,bytes))"))
    assert msg.gas > DELIVERY_GAS, "too little gas"
    return raw_call(self, data, revert_on_failure=False)


@internal
@pure
def _interoperable(chain_id: uint256, account: address) -> Bytes[ADDRESS]:
    size: uint256 = 0
    rest: uint256 = chain_id
    for i: uint256 in range(32):
        if rest == 0:
            break
        size += 1
        rest = rest >> 8
    reference: Bytes[32] = slice(convert(chain_id, bytes32), 32 - size, size)
    head: Bytes[5] = concat(x"00010000", convert(convert(size, uint8), bytes1))
    return concat(head, reference, x"14", convert(account, bytes20))
