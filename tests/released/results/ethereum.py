"""The chapter on the `eth_*` methods that the first story does not call."""

from tests.released.results.session import Session
from tests.released.story import BOB


def tell(session: Session) -> None:
    account = session.account
    session.log("eth_config")
    session.log("eth_requestAccounts")
    session.log("eth_getAccount", account, "latest")
    session.log("eth_getAccountInfo", account, "latest")
    header = session.log("eth_getHeaderByNumber", "latest")
    session.log("eth_getHeaderByHash", header["hash"])
    session.log("eth_fillTransaction", {"from": account, "to": BOB, "value": "0x1"})
    session.log("eth_sendRawTransactionSync", session.sign(to=BOB))
    session.log("eth_getTransactionBySenderAndNonce", account, "0x0")
    waiting = session.submit(ahead=1, to=BOB)
    session.log("eth_pendingTransactions")
    session.call("dev_dropTransaction", waiting)
