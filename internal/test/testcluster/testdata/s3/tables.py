#!/usr/bin/env python
"""Tables of rows: several writers add to one at the same time, and no row of theirs is lost."""
import os
from concurrent.futures import ThreadPoolExecutor

import boto3
import deltalake
import pyarrow
from deltalake.exceptions import CommitFailedError
from pyiceberg.catalog.sql import SqlCatalog
from pyiceberg.exceptions import CommitFailedException

WRITERS, COMMITS = 4, 3
endpoint = os.environ["AWS_ENDPOINT_URL"]
boto3.client("s3").create_bucket(Bucket="tables")


def rows(*numbers):
    return pyarrow.table({"row": pyarrow.array(numbers, pyarrow.int64())})


def write(append, refused):
    """Each writer commits one row after the other, and tries again when it came too late several times."""

    def writer(number):
        for commit in range(COMMITS):
            while True:
                try:
                    append(rows(number * COMMITS + commit))
                    break
                except refused:
                    pass

    with ThreadPoolExecutor(WRITERS) as pool:
        list(pool.map(writer, range(WRITERS)))


def check(kind, table):
    assert sorted(table["row"].to_pylist()) == list(range(WRITERS * COMMITS)), f"{kind}: {table}"


# Delta's log is made of files that must not be there yet: the gateway decides which writer's commit counts.
delta, options = "s3://tables/delta", {"AWS_ALLOW_HTTP": "true"}
deltalake.DeltaTable.create(delta, rows().schema, storage_options=options)
write(lambda data: deltalake.write_deltalake(delta, data, mode="append", storage_options=options), CommitFailedError)
check("delta", pyarrow.table(deltalake.QueryBuilder().register("t", deltalake.DeltaTable(delta, storage_options=options)).execute("select row from t")))

# Iceberg's catalog decides that. Without a region, pyiceberg asks AWS for the bucket's.
catalog = SqlCatalog("test", uri="sqlite:///catalog.db", warehouse="s3://tables/iceberg", **{"s3.endpoint": endpoint, "s3.region": "us-east-1"})
catalog.create_namespace("test")
catalog.create_table("test.rows", rows().schema)
write(lambda data: catalog.load_table("test.rows").append(data), CommitFailedException)
check("iceberg", catalog.load_table("test.rows").scan().to_arrow())
