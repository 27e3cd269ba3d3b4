"""The log says what to do about a trusted root that no peer proves, at a bounded rate."""

from node.monitoring.advice import PEERS_LOGGED_MAX, REPEAT_SECONDS, AdvisingLog
from primitives.settings.trust import TRUST_REMEDY


def test_each_peer_and_the_advice_are_logged_once_per_interval(caplog):
    log = AdvisingLog()
    for second in range(int(REPEAT_SECONDS) + 1):
        for peer in "ab":
            log.log("untrusted_lineages", {"peer": peer}, second)
    assert [record.msg.name for record in caplog.records] == ["untrusted_lineages", "check_trusted_root", "untrusted_lineages"] * 2
    assert TRUST_REMEDY in caplog.messages[1]


def test_new_identities_do_not_flood_the_log(caplog):
    log = AdvisingLog()
    for peer in range(2 * PEERS_LOGGED_MAX):
        log.log("untrusted_lineages", {"peer": str(peer)}, 0)
    assert len(caplog.records) == PEERS_LOGGED_MAX + 1
