"""The explorer's counts agree with their nouns and notes."""

import shutil
import subprocess

from node.explorer.site import FOLDER
from tests.e2e.clients import require_npm
from tests.waiting import HANG_TIMEOUT_SECONDS


def test_count_of_one_has_a_singular_noun(tmp_path):
    require_npm("Node.js")
    shutil.copy(FOLDER / "lib" / "format.js", tmp_path / "format.mjs")
    script = 'import { counted } from "./format.mjs"; console.log([0, 1, 1000].map((each) => counted(each, "votes")).join("; "));'
    printed = subprocess.check_output(["node", "--input-type=module", "-e", script], cwd=tmp_path, text=True, timeout=HANG_TIMEOUT_SECONDS)
    assert printed.strip() == "0 votes; 1 vote; 1,000 votes"


def test_note_on_messages_in_flight_agrees_with_their_count(tmp_path):
    """The coins in flight are those of the final beacon block, so they appear and disappear later than their messages."""
    require_npm("Node.js")
    shutil.copy(FOLDER / "lib" / "format.js", tmp_path / "format.mjs")
    script = """import { flightNote } from "./format.mjs";
        const coins = { inFlight: [{ value: "0x1bc16d674ec80000" }] }, none = { inFlight: [] };
        console.log([flightNote(0, coins), flightNote(1, none), flightNote(2, coins)].join("; "));"""
    printed = subprocess.check_output(["node", "--input-type=module", "-e", script], cwd=tmp_path, text=True, timeout=HANG_TIMEOUT_SECONDS)
    assert printed.strip() == "all delivered; not delivered yet; 2 coins in flight"
