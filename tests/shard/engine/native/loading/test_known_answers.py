"""The self-test expects what py-evm computes, and notices a single wrong answer."""

import pytest
from eth.vm.message import Message

from shard.engine.native.loading import known_answers, load_interpreter
from shard.engine.native.loading.known_answers import CONTRACT, GAS, PROGRAMS, check_answers, new_state
from shard.engine.native.loading.problems import NativeUnavailable


@pytest.mark.parametrize("name", PROGRAMS)
def test_py_evm_gives_the_known_answer(name):
    code, expected = PROGRAMS[name]
    state = new_state()
    message = Message(gas=GAS, to=CONTRACT, sender=CONTRACT, value=0, data=b"", code=code)
    context = state.get_transaction_context_class()(gas_price=0, origin=CONTRACT)
    assert state.computation_class.apply_message(state, message, context).output == expected


def test_wrong_answer_is_named(monkeypatch):
    resume = load_interpreter()
    monkeypatch.setitem(known_answers.PROGRAMS, "MULMOD", (PROGRAMS["MULMOD"][0], bytes(32)))
    with pytest.raises(NativeUnavailable, match=r"self-test \(MULMOD\)"):
        check_answers(resume)


def test_nonsensical_request_counts_as_a_wrong_answer():
    with pytest.raises(NativeUnavailable):
        check_answers(lambda arena, step: -1)
