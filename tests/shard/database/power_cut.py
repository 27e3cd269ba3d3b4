"""Simulates a power cut: each file of a folder is truncated to its last synced length.

A process runs with a preloaded library that logs every fsync and rename, and exits at a chosen moment. File names survive, as on a
journaling file system. LevelDB tables are never completed, as on a slow disk, so a full log is not yet replaced by its table.
The records of synced writes are never synced. They survive whole, which is the worst case for them.
"""

import os
import shutil
import subprocess
import sys
from pathlib import Path

from shard.database.files import SYNCED
from tests.needs import need_linux, need_program
from tests.waiting import HANG_TIMEOUT_SECONDS

SOURCE = r"""
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
static void note(const char *what, long size, const char *from, const char *to) {
  FILE *notes = fopen(getenv("SYNC_NOTES"), "a");
  fprintf(notes, "%s\t%ld\t%s\t%s\n", what, size, from, to);
  fclose(notes);
}
static int synced(int file, const char *call) {
  char link[64], path[4096] = "";
  struct stat about;
  snprintf(link, sizeof link, "/proc/self/fd/%d", file);
  if (readlink(link, path, sizeof path - 1) > 4 && !strcmp(path + strlen(path) - 4, ".ldb")) for (;;) pause();
  int code = ((int (*)(int))dlsym(RTLD_NEXT, call))(file);
  if (!code && !fstat(file, &about)) note("sync", about.st_size, path, "");
  return code;
}
int fsync(int file) { return synced(file, "fsync"); }
int fdatasync(int file) { return synced(file, "fdatasync"); }
int rename(const char *from, const char *to) {
  int code = ((int (*)(const char *, const char *))dlsym(RTLD_NEXT, "rename"))(from, to);
  if (!code) note("rename", 0, from, to);
  return code;
}
"""


def cut_power(script: str, folder: Path) -> str:
    """Run Python code that writes in `folder` and ends with `os._exit(0)`. Keep only the synced data, and return the code's output."""
    need_linux("preloading a library into LevelDB")
    need_program(("cc",), "gcc libc6-dev", "")
    work = folder.with_name(f"{folder.name}-power")
    work.mkdir()
    (work / "notes.c").write_text(SOURCE)
    subprocess.run(["cc", "-shared", "-fPIC", "-o", work / "notes.so", work / "notes.c", "-ldl"], check=True)
    environment = {**os.environ, "LD_PRELOAD": str(work / "notes.so"), "SYNC_NOTES": str(work / "notes"), "PYTHONPATH": os.getcwd()}
    command = [sys.executable, "-c", script, str(folder)]
    done = subprocess.run(command, env=environment, capture_output=True, text=True, timeout=HANG_TIMEOUT_SECONDS, check=False)
    assert done.returncode == 0, done.stderr
    synced: dict[str, int] = {}
    for line in (work / "notes").read_text().splitlines():
        what, size, path, to = line.split("\t")
        if what == "sync":
            synced[path] = int(size)
        else:
            synced[to] = synced.pop(path, 0)
    for file in folder.rglob("*"):
        if file.is_file() and file.name != SYNCED:
            os.truncate(file, min(file.stat().st_size, synced.get(str(file), 0)))
    shutil.rmtree(work)
    return done.stdout
