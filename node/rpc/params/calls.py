"""Parses call objects with their access lists, authorizations and state overrides, and enforces their size limits."""

from __future__ import annotations

from node.rpc.dialects import DIALECT, Dialect
from node.rpc.errors import SERVER, RpcError, invalid_params
from node.rpc.limits import ACCESS_LIST_ENTRIES_MAX, AUTHORIZATIONS_MAX, OVERRIDE_BYTES_MAX, OVERRIDE_ENTRIES_MAX
from node.rpc.params.forms import check_fields, parse_address, parse_array, parse_data, parse_hash, parse_object, parse_quantity
from primitives.forks import PRAGUE
from shard.views import AccessList, AccountOverride, BlockOverride, CallRequest, SignedAuthorization, big, small


def parse_access_list(value: object, where: str) -> AccessList:
    """Parse an EIP-2930 access list of at most `ACCESS_LIST_ENTRIES_MAX` addresses and keys."""
    entries = []
    count = 0
    for i, entry in enumerate(parse_array(value, where)):
        keys = entry.get("storageKeys") if isinstance(entry, dict) else None
        if not isinstance(entry, dict) or not isinstance(keys, list | None):
            raise invalid_params(f"invalid {where}[{i}]: want an object with address and storageKeys")
        check_fields(entry, ("address", "storageKeys"), f"{where}[{i}]")
        keys = keys or []
        count += 1 + len(keys)
        if count > ACCESS_LIST_ENTRIES_MAX:
            raise invalid_params(f"invalid {where}: too many addresses and storage keys (max {ACCESS_LIST_ENTRIES_MAX} in total)")
        address = parse_address(entry.get("address"), f"{where}[{i}].address")
        entries.append((address, tuple(parse_hash(key, f"{where}[{i}].storageKeys[{k}]") for k, key in enumerate(keys))))
    return tuple(entries)


_CALL_NUMBERS = {"gas": 64, "gasPrice": 256, "maxFeePerGas": 256, "maxPriorityFeePerGas": 256, "value": 256, "chainId": 256, "nonce": 64}
"""Numeric fields of a call object, with their bit lengths. As in geth, unused fields such as `type` are not validated."""
FEE_FIELDS = ("gasPrice", "maxFeePerGas", "maxPriorityFeePerGas")
_BLOB_FIELDS = ("blobVersionedHashes", "blobs", "maxFeePerBlobGas")
_CALL_FIELDS = {
    name.lower(): name
    for name in (*_CALL_NUMBERS, *_BLOB_FIELDS, "from", "to", "input", "data", "accessList", "authorizationList", "gasLimit")
}
"""The fields of a call object, by their spelling in lower case."""
_MISNAMED = {"calldata": ("input", "data"), "sender": ("from",), "receiver": ("to",), "recipient": ("to",), "amount": ("value",)}
"""Names that other tools have for fields of a call. Each is harmless only beside the field itself."""
_MISPLACED = ("stateoverride", "stateoverrides", "overrides", "blockoverrides", "blocktag")


def respell_call(fields: dict[str, object], where: str) -> dict[str, object]:
    """Return a call object with the specification's names for its fields, whatever their letter case and underscores.

    Other fields stay, because clients pass on whole transactions and their own settings. Only those that are meant to change the call
    are rejected.
    """
    spelled: dict[str, object] = {}
    others: dict[str, str] = {}
    for name, field in fields.items():
        if field is None:
            continue
        plain = name.lower().replace("_", "")
        proper = _CALL_FIELDS.get(plain, name)
        if spelled.setdefault(proper, field) != field:
            raise invalid_params(f"invalid {where}: the field {proper} is given twice with different values, so give only one")
        if plain in _MISNAMED or plain in _MISPLACED:
            others[plain] = name[:40]
    for plain, name in others.items():
        if plain in _MISPLACED:
            raise invalid_params(f"invalid {where}: unknown field {name}, because a call's block and overrides are separate arguments")
        if spelled.keys().isdisjoint(_MISNAMED[plain]):
            raise invalid_params(f"invalid {where}: unknown field {name}, want {_MISNAMED[plain][0]}")
    if "gasLimit" in spelled:
        spelled.setdefault("gas", spelled.pop("gasLimit"))
    return spelled


def parse_call_object(value: object, where: str, *, is_simulation: bool = False) -> dict[str, object]:
    """Return the fields of a call object that are not null. Reject blobs. Only eth_simulateV1 accepts blob fields that name no blob."""
    fields = respell_call(parse_object(value, where, "a call object"), where)
    for name in ("blobVersionedHashes", "blobs"):
        if fields.get(name):
            raise invalid_params(f"invalid {where}, field {name}: blob transactions are not supported")
    for name in ("blobVersionedHashes", "maxFeePerBlobGas"):
        if name in fields and not is_simulation:
            raise RpcError(SERVER, f"invalid {where}, field {name}: blob transactions are not supported, so omit this field")
    return fields


def parse_numbers(value: dict[str, object], where: str) -> dict[str, int]:
    """Parse the numeric fields of a result of `parse_call_object`. An empty string counts as absent, because form-based clients send it.

    A rendered EIP-1559 transaction also has a `gasPrice`, and clients pass it on. So that field is dropped if it only repeats
    `maxFeePerGas`, or if `type` excludes it. In anvil's dialect, it takes the place of the other fee fields.
    """
    given = [name for name in _CALL_NUMBERS if name in value and value[name] != ""]
    numbers = {name: parse_quantity(value[name], f"{where}, field {name}", _CALL_NUMBERS[name]) for name in given}
    if "gasPrice" in numbers and DIALECT.get() is Dialect.ANVIL:
        return {name: number for name, number in numbers.items() if name == "gasPrice" or name not in FEE_FIELDS}
    if "maxFeePerGas" in numbers and (numbers.get("gasPrice") == numbers["maxFeePerGas"] or value.get("type") in ("0x2", "0x4")):
        numbers.pop("gasPrice", None)
    return numbers


def parse_call(
    value: object, where: str, chain_id: int, base_fee: int, overrides: object = None, block: BlockOverride | None = None
) -> CallRequest:
    """Parse the call object of a method like eth_call, and combine it with any state and block overrides.

    A call that names another chain id is rejected. The base fee, in wei per gas, is used to compute the call's EIP-1559 gas price.
    """
    fields = parse_call_object(value, where)
    numbers = parse_numbers(fields, where)
    block = block or BlockOverride()
    if block.base_fee is not None:
        base_fee = small(block.base_fee)
    if numbers.get("chainId", chain_id) != chain_id:
        raise RpcError(SERVER, f"chainId does not match node's (have={numbers['chainId']}, want={chain_id})")
    sender = fields.get("from")
    to = fields.get("to")
    access_list = fields.get("accessList")
    authorizations = fields.get("authorizationList")
    return CallRequest(
        sender=bytes(20) if sender is None else parse_address(sender, f"{where}, field from"),
        to=None if to is None else parse_address(to, f"{where}, field to"),
        gas=numbers.get("gas"),
        gas_price=big(_price(numbers, base_fee)),
        value=big(numbers.get("value", 0)),
        data=parse_input(fields, where),
        access_list=() if access_list is None else parse_access_list(access_list, f"{where}, field accessList"),
        authorizations=() if authorizations is None else parse_authorizations(authorizations, f"{where}, field authorizationList"),
        overrides=() if overrides is None else parse_overrides(overrides, "argument 2"),
        block=block,
    )


def parse_input(value: dict[str, object], where: str) -> bytes:
    """Return a call object's calldata from `input` or `data`. If both are given, they must be equal."""
    given = [parse_data(value[name], f"{where}, field {name}") for name in ("input", "data") if value.get(name) is not None]
    if len(given) == 2 and given[0] != given[1]:
        raise RpcError(SERVER, 'both "data" and "input" are set and not equal. Please use "input" to pass transaction call data')
    return given[0] if given else b""


def _price(numbers: dict[str, int], base_fee: int) -> int:
    price, fee, tip = (numbers.get(name) for name in ("gasPrice", "maxFeePerGas", "maxPriorityFeePerGas"))
    if price is not None:
        if fee is not None or tip is not None:
            raise RpcError(SERVER, "both gasPrice and (maxFeePerGas or maxPriorityFeePerGas) specified")
        return price
    if fee is None:
        return 0
    if (tip or 0) > fee:
        raise RpcError(SERVER, f"max priority fee per gas higher than max fee per gas: maxPriorityFeePerGas: {tip}, maxFeePerGas: {fee}")
    return min(fee, base_fee + (tip or 0))


def parse_authorizations(value: object, where: str) -> tuple[SignedAuthorization, ...]:
    """Parse a list of at most `AUTHORIZATIONS_MAX` EIP-7702 authorizations."""
    items = parse_array(value, where)
    if len(items) > AUTHORIZATIONS_MAX:
        raise invalid_params(f"invalid {where}: too many authorizations (max {AUTHORIZATIONS_MAX})")
    return tuple(_authorization(item, f"{where}[{i}]") for i, item in enumerate(items))


def _authorization(value: object, where: str) -> SignedAuthorization:
    fields = parse_object(value, where)
    parity = fields.get("v") if fields.get("yParity") is None else fields["yParity"]
    return SignedAuthorization(
        chain_id=big(parse_quantity(fields.get("chainId"), f"{where}.chainId")),
        address=parse_address(fields.get("address"), f"{where}.address"),
        nonce=parse_quantity(fields.get("nonce"), f"{where}.nonce", 64),
        y_parity=parse_quantity(parity, f"{where}.yParity", 8),
        r=big(parse_quantity(fields.get("r"), f"{where}.r")),
        s=big(parse_quantity(fields.get("s"), f"{where}.s")),
    )


_OVERRIDE_FIELDS = frozenset({"balance", "nonce", "code", "state", "stateDiff"})


def parse_overrides(value: object, where: str, budget: OverrideBudget | None = None) -> tuple[AccountOverride, ...]:
    """Parse geth-style state overrides.

    eth_simulateV1 passes a `budget`, so that all its blocks share one size limit. Passing a budget also allows overrides of precompiles.
    """
    accounts = parse_object(value, where, "an object of state overrides by address")
    is_simulation = budget is not None
    budget = budget or OverrideBudget(where)
    parsed = {parse_address(key, where): _override(key, account, where, budget, is_simulation) for key, account in accounts.items()}
    if len(parsed) < len(accounts):
        raise invalid_params(f"invalid {where}: an address is given twice")
    return tuple(parsed.values())


class OverrideBudget:
    """Adds up the sizes of all state overrides in one request, and enforces the limits on the totals."""

    def __init__(self, where: str) -> None:
        self._where = where
        self._entries = 0
        self._bytes = 0

    def take(self, entries: int, size: int = 0) -> None:
        """Add `entries` accounts or storage slots, and `size` bytes of code, to the request's totals. Raise `RpcError` if over a limit."""
        self._entries = self._entries + entries
        self._bytes = self._bytes + size
        if self._entries > OVERRIDE_ENTRIES_MAX:
            raise invalid_params(f"invalid {self._where}: too many accounts and storage slots (max {OVERRIDE_ENTRIES_MAX} in total)")
        if self._bytes > OVERRIDE_BYTES_MAX:
            raise invalid_params(f"invalid {self._where}: the code overrides are too large (max {OVERRIDE_BYTES_MAX} bytes in total)")


def _override(key: str, value: object, where: str, budget: OverrideBudget, is_simulation: bool) -> AccountOverride:
    address = parse_address(key, where)
    where = f"{where}, account {key}"
    given = {name: field for name, field in parse_object(value, where).items() if field is not None}
    if is_simulation:
        given.pop("movePrecompileToAddress", None)
    if "movePrecompileToAddress" in given:
        raise invalid_params(f"invalid {where}: movePrecompileToAddress is not supported: use eth_simulateV1 to move a precompile")
    check_fields(given, _OVERRIDE_FIELDS, where)
    if "state" in given and "stateDiff" in given:
        raise invalid_params(f"invalid {where}: both state and stateDiff are given")
    balance = given.get("balance")
    nonce = given.get("nonce")
    code = given.get("code")
    # Code at the address of a later precompile is allowed, because programs written for Prague put a P-256 verifier at 0x100.
    if code is not None and not is_simulation and address in PRAGUE.precompiles:
        raise invalid_params(f"invalid {where}: the code of a built-in contract cannot be replaced")
    code_bytes = None if code is None else parse_data(code, f"{where}, field code")
    budget.take(1, len(code_bytes or b""))
    words = given.get("state", given.get("stateDiff", {}))
    return AccountOverride(
        address=address,
        balance=None if balance is None else big(parse_quantity(balance, f"{where}, field balance")),
        nonce=None if nonce is None else parse_quantity(nonce, f"{where}, field nonce", 64),
        code=code_bytes,
        words=_words(words, f"{where}, field {'state' if 'state' in given else 'stateDiff'}", budget),
        is_whole_storage="state" in given,
    )


def _words(value: object, where: str, budget: OverrideBudget) -> tuple[tuple[bytes, bytes], ...]:
    words = parse_object(value, where, "an object that maps slots to values")
    budget.take(len(words))
    return tuple((parse_hash(slot, where), parse_hash(word, where)) for slot, word in words.items())
