"""Each planted bug is real, and depends on the order."""

import pytest

from shardnet.testing import OrderFailed, start_network
from tests.e2e.clients import PACKAGES, require_installed
from tests.shardnet.planted.bugs import BUGS, compile_into, deploy

pytestmark = [pytest.mark.release, pytest.mark.network]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    require_installed("solc", PACKAGES / "solc")
    path = tmp_path_factory.mktemp("planted")
    compile_into(path)
    return path


@pytest.fixture(scope="module")
def network(folder):
    with start_network(args=["--quiet"], folder=folder) as started:
        yield started


@pytest.mark.parametrize("name", BUGS)
def test_one_order_fails_and_the_serial_order_passes(network, folder, name):
    users, invariant = deploy(network, folder, name)
    with pytest.raises(OrderFailed, match=r"Then: .* returned False"):
        network.explore(users, invariant, replay=BUGS[name].replay)
    for steps in users.values():
        for step in steps:
            assert all(message.success for message in network.wait_for_messages(step.run()))
    assert invariant()
