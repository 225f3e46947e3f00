"""aioseaweedfs, as it is, at the public addresses of the volume servers.

Usage: python crud.py MASTER_URL FID...
Creates a blob. Then reads, updates and deletes that blob and the given blobs, which must hold "old".
"""

import asyncio
import os
import sys

from aioseaweedfs import Master


async def main(url, *fids):
    async with Master(url) as master:
        volume, (created,) = await master.get_assign_key(use_public=True)
        assert await volume.post(created, b"old", "text/plain") == 3
        for fid in (created, *fids):
            volume = await master.get_volume(fid, use_public=True)
            assert await volume.get(fid) == b"old", fid
            for data in (os.urandom(1_200_000), b"new"):
                assert await volume.post(fid, data, "text/plain") == len(data), fid
                assert await volume.get(fid) == data, fid
            assert await volume.delete(fid), fid
            assert await volume.get(fid) != data, fid


asyncio.run(main(*sys.argv[1:]))
