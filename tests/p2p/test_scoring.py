"""Peer scores."""

from p2p.network import PeerId
from p2p.scoring import PeerScores, ScoringParameters, Verdict
from primitives.errors import Fault

PEER = PeerId("peer")


def test_repeated_faults_lead_to_disconnect_and_then_ban():
    scores = PeerScores()
    verdicts = [scores.on_fault(PEER, Fault.PEER, 25, 0) for _ in range(4)]
    assert verdicts == [Verdict.KEEP, Verdict.DROP, Verdict.DROP, Verdict.BAN]


def test_only_peer_faults_add_penalty_points():
    scores = PeerScores()
    assert scores.on_fault(PEER, Fault.SELF, 1000, 0) is Verdict.KEEP
    assert scores.on_fault(PEER, Fault.UNKNOWN, 1000, 0) is Verdict.KEEP
    assert scores.points(PEER, 0) == 0


def test_penalty_points_decay_by_half_life_and_do_not_grow_when_clock_goes_back():
    scores = PeerScores(ScoringParameters(half_life_seconds=10))
    scores.on_fault(PEER, Fault.PEER, 40, 100)
    assert scores.points(PEER, 110) == 20
    assert scores.points(PEER, 120) == 10
    assert scores.points(PEER, 90) == 40
    scores.on_fault(PEER, Fault.PEER, 1, 90)
    assert scores.points(PEER, 100) == 41


def test_infrequent_faults_never_cause_a_disconnect():
    scores = PeerScores(ScoringParameters(half_life_seconds=10))
    assert {scores.on_fault(PEER, Fault.PEER, 20, 20 * number) for number in range(100)} == {Verdict.KEEP}


def test_full_score_table_evicts_the_peer_with_fewest_points():
    scores = PeerScores(ScoringParameters(peers_max=3))
    for name, weight in (("a", 30), ("b", 10), ("c", 20)):
        scores.on_fault(PeerId(name), Fault.PEER, weight, 0)
    scores.on_fault(PeerId("d"), Fault.PEER, 5, 0)
    assert len(scores) == 3
    assert [scores.points(PeerId(name), 0) for name in "abcd"] == [30, 0, 20, 5]


def test_full_score_table_evicts_all_decayed_records_at_once():
    scores = PeerScores(ScoringParameters(peers_max=2, half_life_seconds=1))
    scores.on_fault(PeerId("a"), Fault.PEER, 1, 0)
    scores.on_fault(PeerId("b"), Fault.PEER, 1, 0)
    scores.on_fault(PEER, Fault.PEER, 1, 100)
    assert len(scores) == 1
