"""Public Python clients of the SeaweedFS HTTP API and of the tus protocol, as they are, against a filer.

Usage: python filers.py FILER_HOST:PORT [seaweed]
With "seaweed" the filer runs with -seaweedAnswers: then nothing may fail that SeaweedFS lets pass.
Prints one line per client, with the steps that failed; exits 1 when one did.
"""

import asyncio
import io
import os
import sys
import tempfile
import traceback

FILER = sys.argv[1]
HOST, PORT = FILER.split(":")
BASE = "http://" + FILER
SEAWEED = "seaweed" in sys.argv[2:]
TEXT = b"hello weed! " * 50
BINARY = os.urandom(9_000_000)  # some chunks

failures = []


def check(ok, what):
    if not ok and what not in failures:
        failures.append(what)


def python_weed():
    from weed.conf import silent_global_logger
    from weed.filer import WeedFiler

    silent_global_logger()  # it reports what is expected to fail here
    filer, path = WeedFiler(BASE), "/weed/a b/é.bin"
    for data in (TEXT, BINARY):
        check(filer.put(io.BytesIO(data), path) == path, "put")
        got = filer.get(path)
        check(got and got["content"] == data and got["content_length"] == str(len(data)), "get")
    check([entry["FullPath"] for entry in filer.list("/weed/a b")["Entries"]] == [path], "list")
    check(filer.mkdir("/weed/new") and filer.list("/weed/new"), "mkdir")
    check(filer.delete(path), "delete")
    check(filer.get(path) is None, "get after delete")


async def aio():
    from aioseaweedfs import Filer

    async with Filer(BASE) as filer:
        for name, data in (("a.txt", TEXT), ("b.bin", BINARY)):
            put = await filer.post("/aio/x/" + name, data, ttl="3d", tags={"color": "red"})
            check(put["size"] == len(data), "post")
            check(await filer.get("/aio/x/" + name) == data, "get")
            check(await filer.head("/aio/x/" + name), "head")
            with tempfile.TemporaryFile() as file:
                check(await filer.save("/aio/x/" + name, file) == len(data), "save")
        await filer.post("/aio/x/a.txt", b"more", append=True)
        check(await filer.get("/aio/x/a.txt") == TEXT + b"more", "get after an append")
        check(await filer.get_tags("/aio/x/b.bin") == {"color": "red"}, "get_tags")
        check(await filer.set_tags("/aio/x/b.bin", {"shape": "round"}), "set_tags")
        check(await filer.get_tags("/aio/x/b.bin") == {"color": "red", "shape": "round"}, "get_tags after set_tags")
        check(await filer.set_tags("/aio/x/b.bin", {}), "set_tags to none")
        check(await filer.get_tags("/aio/x/b.bin") == {}, "get_tags of none")
        check(await filer.mv("/aio/x/b.bin", "/aio/y/c.bin"), "mv")
        check(await filer.get("/aio/y/c.bin") == BINARY, "get after mv")
        check(await filer.ls("/aio", raw=False) == ["x", "y"], "ls")
        seen = [step async for step in filer.walk("/aio")]
        check(seen == [("/aio", ["x", "y"], []), ("/aio/y", [], ["c.bin"]), ("/aio/x", [], ["a.txt"])], "walk")
        deleted = await filer.delete("/aio", recursive=True)
        check(deleted or not SEAWEED, "delete")  # it takes the 202 of a filer without the flag for a failure
        check(await filer.get("/aio/x/a.txt") is False, "get after delete")


def seaweedfs_py():
    """Runs the tests that the package brings along, but for mkdir, which misses a file of the package."""
    from seaweedfs.client import Filer

    Filer.__init__.__defaults__ = (HOST, int(PORT), False)
    from tests.test_filer import TestFiler

    wanted = ["ping", "upload", "download"]
    if SEAWEED:
        wanted += ["delete", "list"]
    with tempfile.TemporaryDirectory() as scratch:
        os.chdir(scratch)
        for name in wanted:
            try:
                getattr(TestFiler(), "test_" + name)()
            except AssertionError:
                failures.append(traceback.format_exc())
        os.chdir("/")


def tuspy():
    import requests
    from tusclient.client import TusClient

    client = TusClient(BASE + "/.tus/tuspy/")
    begun = client.uploader(
        file_stream=io.BytesIO(BINARY), chunk_size=4_000_000, metadata={"filename": "é.bin"}, upload_checksum=True
    )
    begun.upload_chunk()
    resumed = client.uploader(file_stream=io.BytesIO(BINARY), chunk_size=3_000_000, url=begun.url)
    check(resumed.offset == 4_000_000, "resume")
    resumed.upload()
    check(requests.get(BASE + "/tuspy/é.bin").content == BINARY, "upload")


failed = False
for name, run in {
    "python-weed": python_weed,
    "aioseaweedfs": lambda: asyncio.run(aio()),
    "seaweedfs-py": seaweedfs_py,
    "tuspy": tuspy,
}.items():
    failures.clear()
    try:
        run()
    except Exception:
        failures.append(traceback.format_exc())
    print("FAIL" if failures else "ok  ", name, "; ".join(failures))
    failed = failed or bool(failures)
sys.exit(1 if failed else 0)
