from hypothesis import given
from hypothesis import strategies as st

from consensus.shuffling import compute_shuffled_index


@given(st.binary(min_size=32, max_size=32), st.integers(1, 60))
def test_shuffle_is_a_permutation(seed, count):
    assert sorted(compute_shuffled_index(i, count, seed, 10) for i in range(count)) == list(range(count))


def test_shuffle_defaults_to_mainnet_round_count():
    seed = bytes(range(32))
    assert [compute_shuffled_index(i, 50, seed) for i in range(50)] == [compute_shuffled_index(i, 50, seed, 90) for i in range(50)]
