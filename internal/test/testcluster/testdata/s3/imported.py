"""Fills another S3 server, writes to it, and compares it with weed after an import.

Usage: imported.py fill|simple|churn|change URL, or imported.py compare URL URL BUCKET...
"""
import datetime
import hashlib
import itertools
import json
import os
import random
import sys

import boto3
from botocore.config import Config
from botocore.exceptions import ClientError

MIB = 1 << 20
NOW = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0)


def connect(url):
    return boto3.client("s3", endpoint_url=url, region_name=os.environ.get("SOURCE_REGION", "us-east-1"),
                        config=Config(request_checksum_calculation="when_required", response_checksum_validation="when_required"))


def upload(s3, bucket, key, numbers, **options):
    upload_id = s3.create_multipart_upload(Bucket=bucket, Key=key, **options)["UploadId"]
    sums = {name: value for name, value in options.items() if name == "ChecksumAlgorithm"}
    parts = []
    for number in numbers:
        body = random.randbytes(1000 if number == numbers[-1] else 5 * MIB + number)
        part = s3.upload_part(Bucket=bucket, Key=key, UploadId=upload_id, PartNumber=number, Body=body, **sums)
        parts.append({"PartNumber": number, **{name: part[name] for name in ("ETag", "ChecksumCRC32") if name in part}})
    s3.complete_multipart_upload(Bucket=bucket, Key=key, UploadId=upload_id, MultipartUpload={"Parts": parts})


def versioning(s3, bucket, status):
    s3.put_bucket_versioning(Bucket=bucket, VersioningConfiguration={"Status": status})


def simple(s3):
    """Writes what every server can hold into the bucket photos."""
    for key in ("a.txt", "a b+c%20&ü?.txt", "deep/er/key"):
        s3.put_object(Bucket="photos", Key=key, Body=key.encode(), ContentType="text/plain", CacheControl="no-cache", Metadata={"camera": "Leica M"},
                      ContentDisposition='attachment; filename="a"')
    s3.put_object(Bucket="photos", Key="empty", Body=b"", ContentType="text/plain")
    upload(s3, "photos", "film", [1, 2], ContentType="video/mp4")
    try:
        s3.create_bucket(Bucket="history")
        versioning(s3, "history", "Enabled")
    except ClientError:  # Garage has no versions
        return
    for n in range(3):
        s3.put_object(Bucket="history", Key="doc", Body=b"text %d" % n, ContentType="text/plain")
    s3.delete_object(Bucket="history", Key="doc")
    for key in ("again", "later"):  # delete markers between versions, within one second
        for n in range(3):
            s3.put_object(Bucket="history", Key=key, Body=b"text %d" % n, ContentType="text/plain")
            if n < 2:
                s3.delete_object(Bucket="history", Key=key)


def fill(s3):
    for bucket in ("photos", "empty", "mixed", "vault"):
        s3.create_bucket(Bucket=bucket)
    simple(s3)
    s3.put_object(Bucket="photos", Key="tagged", Body=b"t", Tagging="year=2024&place=a%20b", ChecksumAlgorithm="SHA256", StorageClass="REDUCED_REDUNDANCY")
    s3.put_object(Bucket="photos", Key="zipped", Body=b"not really", ContentEncoding="gzip")
    s3.put_object(Bucket="photos", Key="compressible", Body=b"text " * 2000, ContentType="text/plain")
    s3.put_object(Bucket="photos", Key="r", Body=b"listed")
    s3.put_object(Bucket="photos", Key="r/s", Body=b"hidden")
    upload(s3, "photos", "gaps", [2, 7], ChecksumAlgorithm="CRC32")
    s3.put_bucket_tagging(Bucket="photos", Tagging={"TagSet": [{"Key": "team", "Value": "a"}]})
    s3.put_bucket_policy(Bucket="photos", Policy=json.dumps({"Version": "2012-10-17", "Statement": [
        {"Effect": "Allow", "Principal": {"AWS": ["*"]}, "Action": ["s3:GetObject"], "Resource": ["arn:aws:s3:::photos/a.txt"]}]}))
    s3.put_bucket_lifecycle_configuration(Bucket="photos", LifecycleConfiguration={"Rules": [
        {"ID": "logs", "Status": "Enabled", "Filter": {"Prefix": "logs/"}, "Expiration": {"Days": 30}}]})

    s3.put_object(Bucket="mixed", Key="old", Body=b"before versioning")
    for status in ("Enabled", "Suspended", "Enabled"):
        versioning(s3, "mixed", status)
        s3.put_object(Bucket="mixed", Key="doc", Body=status.encode())
    s3.put_object(Bucket="mixed", Key="old", Body=b"after versioning")
    s3.put_object(Bucket="mixed", Key="invoice", Body=b"spoils MinIO's listing", Metadata={"invoice#": "7"}, Tagging="paid=yes")
    for key in ("dir/", "dir-", "dir/a"):
        s3.put_object(Bucket="mixed", Key=key, Body=b"")

    s3.put_object(Bucket="vault", Key="plain", Body=b"older than the default")
    s3.put_bucket_encryption(Bucket="vault", ServerSideEncryptionConfiguration={"Rules": [{"ApplyServerSideEncryptionByDefault": {"SSEAlgorithm": "AES256"}}]})
    s3.put_object(Bucket="vault", Key="s3", Body=b"a secret")
    s3.put_object(Bucket="vault", Key="kms", Body=b"a secret", ServerSideEncryption="aws:kms", SSEKMSKeyId="test-key")
    upload(s3, "vault", "parts", [1, 2])

    s3.create_bucket(Bucket="contracts", ObjectLockEnabledForBucket=True)
    s3.put_object(Bucket="contracts", Key="free", Body=b"older than the default")
    s3.put_object_lock_configuration(Bucket="contracts", ObjectLockConfiguration={
        "ObjectLockEnabled": "Enabled", "Rule": {"DefaultRetention": {"Mode": "GOVERNANCE", "Days": 1}}})
    for key, mode, lasts in (("signed", "COMPLIANCE", 3600), ("draft", "GOVERNANCE", 3600), ("ended", "COMPLIANCE", 15)):
        until = datetime.datetime.now(datetime.timezone.utc).replace(microsecond=0) + datetime.timedelta(seconds=lasts)
        s3.put_object(Bucket="contracts", Key=key, Body=b"a contract", ObjectLockMode=mode, ObjectLockRetainUntilDate=until, ObjectLockLegalHoldStatus="ON",
                      ChecksumAlgorithm="CRC32")


def churn(s3):
    """Writes, tags and deletes until the file stop exists."""
    written = []
    for n in itertools.count():
        if os.path.exists("stop"):
            return
        key = f"busy/{random.randrange(8)}"
        if n % 3 == 2 or len(written) > 40:
            key, version = written.pop(random.randrange(len(written)))
            s3.delete_object(Bucket="history", Key=key, VersionId=version)
        elif n % 7 == 6:
            written.append((key, s3.delete_object(Bucket="history", Key=key).get("VersionId")))
            written = [w for w in written if w[1]]
        else:
            written.append((key, s3.put_object(Bucket="history", Key=key, Body=random.randbytes(n % 5000), Tagging=f"n={n}")["VersionId"]))
            s3.put_object(Bucket="photos", Key=key, Body=str(n).encode())


def change(s3):
    """Changes what an earlier run has brought, mostly without a new version."""
    s3.put_object_tagging(Bucket="photos", Key="tagged", Tagging={"TagSet": [{"Key": "year", "Value": "2025"}]})
    s3.delete_object(Bucket="photos", Key="deep/er/key")
    s3.put_object_legal_hold(Bucket="contracts", Key="draft", LegalHold={"Status": "OFF"})
    s3.put_object_retention(Bucket="contracts", Key="draft", Retention={"Mode": "GOVERNANCE", "RetainUntilDate": NOW + datetime.timedelta(minutes=30)},
                            BypassGovernanceRetention=True)
    s3.put_object_retention(Bucket="contracts", Key="signed", Retention={"Mode": "COMPLIANCE", "RetainUntilDate": NOW + datetime.timedelta(hours=2)})
    versioning(s3, "mixed", "Suspended")
    s3.put_object(Bucket="mixed", Key="old", Body=b"the null version moves to the top")


def answer(call, fields, **arguments):
    try:
        response = call(**arguments)
    except ClientError as refusal:
        status = refusal.response["ResponseMetadata"]["HTTPStatusCode"]
        return {} if status in (404, 501) else status
    if "Body" in response:
        response["Body"] = hashlib.sha256(response["Body"].read()).hexdigest()
    return {name: response[name] for name in fields.split() if response.get(name)}


def answers(s3, bucket, is_minio):
    """Yields what a client can learn of a bucket."""
    versioned = answer(s3.get_bucket_versioning, "Status", Bucket=bucket)
    yield "versioning", versioned
    for call, fields in ((s3.get_object_lock_configuration, "ObjectLockConfiguration"), (s3.get_bucket_tagging, "TagSet"),
                         (s3.get_bucket_lifecycle_configuration, "Rules"), (s3.get_bucket_encryption, "ServerSideEncryptionConfiguration")):
        if is_minio and (bucket, fields) != ("history", "Rules"):  # the report names that rule
            yield fields, json.dumps(answer(call, fields, Bucket=bucket), sort_keys=True).replace(', "BucketKeyEnabled": false', "")
    entries = []
    for page in s3.get_paginator("list_object_versions" if versioned else "list_objects_v2").paginate(Bucket=bucket, PaginationConfig={"PageSize": 7}):
        entries += page.get("Versions", []) + page.get("Contents", []) + [{**marker, "Marker": True} for marker in page.get("DeleteMarkers", [])]
    for entry in sorted(entries, key=lambda e: (e["Key"], "Marker" in e)):  # the versions of a key stay in their order
        if entry["Key"] == "r/s":
            continue
        name = {"Bucket": bucket, "Key": entry["Key"], **({"VersionId": entry["VersionId"]} if versioned else {})}
        yield name, {field: entry.get(field) for field in ("IsLatest", "LastModified", "ETag", "Size", "Marker")}
        if "Marker" in entry:
            continue
        yield name, answer(s3.get_object, "Body ETag LastModified ContentType CacheControl ContentDisposition ContentEncoding Metadata StorageClass "
                           "ServerSideEncryption SSEKMSKeyId ObjectLockMode ObjectLockRetainUntilDate ObjectLockLegalHoldStatus ChecksumCRC32 ChecksumSHA256",
                           ChecksumMode="ENABLED", **name)
        if is_minio:
            yield name, sorted(map(str, s3.get_object_tagging(**name)["TagSet"]))
        if entry["Key"] in ("film", "parts"):
            yield name, answer(s3.get_object, "Body PartsCount", PartNumber=2, **name)
        if entry["Key"] == "gaps":
            yield name, [(p["Size"], p["ChecksumCRC32"]) for p in s3.get_object_attributes(ObjectAttributes=["ObjectParts"], **name)["ObjectParts"]["Parts"]]


def compare(old, new, buckets):
    is_minio = old.list_buckets()["ResponseMetadata"]["HTTPHeaders"].get("server") == "MinIO"
    pairs = [pair for bucket in buckets for pair in itertools.zip_longest(answers(old, bucket, is_minio), answers(new, bucket, is_minio))]
    for there, here in pairs:
        if there != here:
            print(f"the source says {there}\n    and weed says {here}")
    if any(there != here for there, here in pairs) or len(pairs) < 10:
        sys.exit(f"not all of {len(pairs)} answers are the same")
    print("all answers are the same")


if sys.argv[1] == "compare":
    compare(connect(sys.argv[2]), connect(sys.argv[3]), sys.argv[4:])
else:
    {"fill": fill, "simple": simple, "churn": churn, "change": change}[sys.argv[1]](connect(sys.argv[2]))
