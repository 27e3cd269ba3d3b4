"""The record of sequence numbers recognizes every copy, in bounded memory, and hears restarted authors."""

from collections import Counter
from random import Random

import pytest

from p2p.sequences import AUTHORS_MAX, PAGE_NUMBERS, PAGES_MAX, RANGES_MAX, SeenSequences

START = 1_800_000_000 * 10**9 + 77
WINDOW = PAGES_MAX * PAGE_NUMBERS


def id_of(number, author=b"alice"):
    return author + number.to_bytes(8)


@pytest.fixture
def hits():
    return Counter()


@pytest.fixture
def seen(hits):
    return SeenSequences(lambda name, labels, value: hits.update([labels["limit"]]))


def receive(seen, numbers, author=b"alice"):
    """Return the numbers that are accepted."""
    accepted = []
    for number in numbers:
        if not seen.has(id_of(number, author)):
            seen.add(id_of(number, author))
            accepted.append(number)
    return accepted


def test_reordered_and_repeated_numbers_are_each_accepted_once(seen, hits):
    numbers = Random(1).choices(range(START, START + WINDOW - PAGE_NUMBERS, 61), k=8000)
    assert receive(seen, numbers) == list(dict.fromkeys(numbers))
    assert not hits


def test_copy_is_recognized_however_many_messages_have_followed(seen, hits):
    numbers = range(START, START + 50 * WINDOW, 3001)
    assert receive(seen, numbers) == list(numbers)
    assert receive(seen, numbers) == []
    assert hits.keys() == {"gossip_age"}
    assert receive(seen, [numbers[-1] - WINDOW + PAGE_NUMBERS + 1]), "a late first copy within the window"


@pytest.mark.parametrize("seconds", [-3600, -1, 1, 3600])
def test_restarted_author_is_heard_wherever_its_clock_is(seen, seconds):
    runs = [range(start, start + 3 * WINDOW, 1001) for start in (START, START + seconds * 10**9, START + seconds * 10**9 // 2)]
    for run in runs:
        assert receive(seen, run) == list(run)
    for run in runs:
        assert receive(seen, run) == []


def test_replay_of_old_messages_does_not_silence_their_author(seen):
    receive(seen, [START])
    receive(seen, range(START - 2 * WINDOW, START, PAGE_NUMBERS))
    assert receive(seen, [START, START + 1]) == [START + 1]


@pytest.mark.parametrize("behind", [1, PAGE_NUMBERS])
def test_replay_of_old_messages_does_not_suppress_one_that_was_overtaken(seen, behind):
    receive(seen, [START - behind - 1, START])
    receive(seen, range(START - 4 * WINDOW, START - 2 * WINDOW, PAGE_NUMBERS))
    assert receive(seen, [START - behind]) == [START - behind]


def test_page_that_is_evicted_inside_an_earlier_range_does_not_shorten_it(seen):
    # The pages arrive out of order: the first two leave one range, and the third lies between them.
    early = [START, START + 4 * PAGE_NUMBERS, START + 2 * PAGE_NUMBERS]
    later = range(START + 5 * PAGE_NUMBERS, START + 5 * PAGE_NUMBERS + WINDOW, PAGE_NUMBERS)
    assert receive(seen, [*early, *later]) == [*early, *later]
    assert receive(seen, early) == []


def test_scattered_numbers_take_bounded_memory_and_affect_no_other_author(seen):
    receive(seen, [START])
    random = Random(2)
    assert len(receive(seen, [random.getrandbits(64) for _ in range(1000)], b"mallory")) == 1000
    record = seen._authors[b"mallory"]
    assert (len(record.pages), len(record.ranges)) == (PAGES_MAX, RANGES_MAX)
    assert receive(seen, [START - 1, START]) == [START - 1]


def test_longest_silent_author_is_evicted(seen, hits):
    for number in range(AUTHORS_MAX):
        receive(seen, [START + number])
        receive(seen, [START], b"%d" % number)
    assert hits == {"gossip_authors": 1}
    assert seen.has(id_of(START))
    assert not seen.has(id_of(START, b"0"))


@pytest.mark.parametrize("message_id", [b"", b"short", b"\xff" * 1000])
def test_malformed_id_is_unknown(seen, message_id):
    assert not seen.has(message_id)
