"""A compiler reads no file of the node, has bounded resources, and ends with its job."""

import json
import os
import shutil
import subprocess
from dataclasses import replace

import msgspec
import psutil
import pytest
import trio

from node.verification.compilers import compile_command, find_compilers
from node.verification.jobs import COMMAND, run_worker
from node.verification.limits import MIB, NICENESS, JobLimits
from node.verification.messages import Task, VerificationError
from node.verification.running import Runner
from primitives.errors import InvalidConfig
from tests.e2e.clients import require_npm
from tests.e2e.harness import wait_for
from tests.node.verification.support import LAMP, SOLC, VERSION, runtime_code, stand_in, standard_input, submission
from tests.waiting import HANG_TIMEOUT_SECONDS

LIMITS = JobLimits(niceness=0)
NO_IMPORTS = "fail(given['sources']['Trial.sol']['content'])"


async def error_of(job, limits=LIMITS):
    with pytest.raises(VerificationError) as raised:
        await run_worker(job, limits)
    return raised.value


def has_ended(pid):
    try:
        return psutil.Process(pid).status() == psutil.STATUS_ZOMBIE
    except psutil.NoSuchProcess:
        return True


@pytest.mark.long
async def test_compiler_gets_only_contents_an_empty_folder_no_secrets_and_a_low_priority(tmp_path, monkeypatch):
    monkeypatch.setenv("SHARDNET_MNEMONIC", "secret")
    report = tmp_path / "report"
    body = f"json.dump([given, sys.argv[1:], os.listdir(), list(os.environ), os.nice(0)], open({str(report)!r}, 'w'))"
    given = standard_input(LAMP, modelChecker={"engine": "all"}, outputSelection={"*": {"*": ["*"]}}, viaIR=True)
    given["sources"]["A.sol"]["urls"] = [str(report)]
    assert "crashed" in str(await error_of(submission(given, compiler=stand_in(tmp_path, body)), JobLimits()))
    received, arguments, files, variables, niceness = json.loads(report.read_text())
    assert list(received["settings"].pop("outputSelection")) == ["A.sol"]
    assert received == standard_input(LAMP, viaIR=True)
    assert (arguments, files) == (["--standard-json", "--no-import-callback"], [])
    assert "SHARDNET_MNEMONIC" not in variables
    assert niceness >= NICENESS


@pytest.mark.long
async def test_source_cannot_import_a_file_or_name_it_by_url(tmp_path):
    code = runtime_code(standard_input(LAMP))
    file = tmp_path / "Base.sol"
    file.write_text(LAMP.replace("Lamp", "Base"))
    importing = standard_input(f'import "{file}"; contract Lamp is Base {{}}')
    assert '" not found)' in str(await error_of(submission(importing, code)))
    importing["sources"][str(file)] = {"urls": [str(file)]}
    assert "the content of every source" in str(await error_of(submission(importing, code)))


@pytest.mark.parametrize(
    ("body", "limit", "value"),
    [
        ("while True: pass", "processor_seconds_max", 0.2),
        ("signal.pause()", "wall_seconds_max", 0),
        ("held = b'x' * (80 << 20); signal.pause()", "memory_bytes_max", 64 * MIB),
        ("held = os.fork() or b'x' * (80 << 20); signal.pause()", "memory_bytes_max", 64 * MIB),
        ("while True: print('x' * 9999)", "output_bytes_max", MIB),
    ],
)
async def test_compiler_is_stopped_at_each_limit(tmp_path, body, limit, value):
    error = await error_of(submission(compiler=stand_in(tmp_path, body)), replace(LIMITS, **{limit: value}))
    assert error.limit == f"compiler_{limit}"


async def test_error_of_the_compiler_becomes_one_short_plain_line(tmp_path):
    message = str(await error_of(submission(compiler=stand_in(tmp_path, r"fail('bad\x1b[2J\n\u202e' * 999)"))))
    assert "bad" in message
    assert message.isprintable()
    assert len(message) < 300


@pytest.mark.parametrize("text", [b"", b"[]", b"%ff", b'{"settings":{"a":' + b"[" * 100_000], ids=["empty", "list", "binary", "deep"])
async def test_malformed_input_is_rejected(text):
    assert str(await error_of(msgspec.structs.replace(submission(), encoded_input=text))).startswith("sourceCode is invalid")


async def test_cancelled_job_kills_its_compiler_and_leaves_no_folder(tmp_path, monkeypatch):
    monkeypatch.setattr("node.verification.jobs._CLEANUP_SECONDS", HANG_TIMEOUT_SECONDS)
    monkeypatch.setenv("TMPDIR", str(tmp_path))
    os.mkfifo(pipe := tmp_path / "pid")
    compiler = stand_in(tmp_path, f"open({str(pipe)!r}, 'w').write(str(os.getpid())); signal.pause()")
    async with trio.open_nursery() as nursery:
        nursery.start_soon(run_worker, submission(compiler=compiler), LIMITS)
        pid = int(await trio.to_thread.run_sync(pipe.read_text, abandon_on_cancel=True))
        nursery.cancel_scope.cancel()
    wait_for("the compiler's end", lambda: has_ended(pid))
    assert sorted(os.listdir(tmp_path)) == ["pid", "solc"]


@pytest.mark.long
def test_script_of_the_kit_ignores_a_package_in_the_shared_temporary_folder(tmp_path, monkeypatch):
    require_npm("solc")
    for name in ("project", "shared"):
        (tmp_path / name / "node_modules").mkdir(parents=True)
        (tmp_path / name / "node_modules/solc.js").write_text(f"exports.version = () => '{name}';")
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path / "shared"))
    assert Runner(LIMITS).run([shutil.copy(SOLC, tmp_path / "project"), "--version"]).endswith(b"project\n")


def test_worker_exits_when_the_node_is_no_longer_its_parent(tmp_path):
    task = Task(submission(compiler=stand_in(tmp_path, "signal.pause()")), LIMITS, node_pid=0)
    done = subprocess.run(COMMAND, input=msgspec.msgpack.encode(task), capture_output=True, start_new_session=True, check=False)
    assert (done.returncode, done.stdout, done.stderr) == (1, b"", b"")


def test_folder_offers_the_files_that_are_named_like_solc(tmp_path):
    (tmp_path / "README").touch()
    with pytest.raises(InvalidConfig, match="has no compiler"):
        find_compilers([tmp_path])
    compiler = stand_in(tmp_path, NO_IMPORTS)
    assert find_compilers([tmp_path]) == {VERSION: compiler}
    assert compile_command("solc", "0.8.21+commit.d9974bed") == ["solc", "--standard-json"]


@pytest.mark.parametrize(
    ("spoil", "cause"),
    [
        (lambda path: stand_in(path.parent, "print('{}')"), "imports files from the disk"),
        (lambda path: stand_in(path.parent, ""), "does not work with --standard-json"),
        (lambda path: path.write_text("#!/bin/sh\necho no solc >&2"), 'printed "no solc"'),
        (lambda path: path.write_text("<html>"), "cannot be run"),
        (lambda path: path.chmod(0o644), "chmod"),
        (lambda path: path.unlink(), "does not exist"),
    ],
)
def test_unsuitable_compiler_is_refused_with_the_cause(tmp_path, spoil, cause):
    compiler = stand_in(tmp_path, NO_IMPORTS)
    spoil(compiler)
    with pytest.raises(InvalidConfig, match=cause):
        find_compilers([compiler])
