"""Manages users with minio-py's admin client, beside a bucket named minio. It passes against MinIO, too, with the argument "minio"."""
import io
import json
import os
import sys
import urllib.request

from minio import Minio, MinioAdmin
from minio.credentials import StaticProvider
from minio.error import MinioAdminException, S3Error

HOST = os.environ["AWS_ENDPOINT_URL"].removeprefix("http://")
ROOT = os.environ["AWS_ACCESS_KEY_ID"], os.environ["AWS_SECRET_ACCESS_KEY"]
IS_WEED = sys.argv[1:] != ["minio"]


def s3_of(key, secret):
    return Minio(HOST, access_key=key, secret_key=secret, secure=False, region="us-east-1")


def admin_of(key, secret):
    return MinioAdmin(endpoint=HOST, credentials=StaticProvider(key, secret), secure=False)


def same(got, want):
    assert got == want, f"{got!r}, want {want!r}"


def refused(text, call, *arguments, **options):
    try:
        call(*arguments, **options)
    except (MinioAdminException, S3Error) as error:
        assert text in str(error), error
    else:
        sys.exit(f"{call.__name__}{arguments} was not refused")


def allow(*actions):
    return {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": list(actions), "Resource": ["arn:aws:s3:::photos/*"]}]}


def write(s3, bucket="photos", key="a"):
    s3.put_object(bucket, key, io.BytesIO(b"text"), 4)


admin, root = admin_of(*ROOT), s3_of(*ROOT)
root.make_bucket("photos")
if IS_WEED:  # MinIO reserves the name
    root.make_bucket("minio")
    write(root, "minio", "admin/v3/info")
    same(root.get_object("minio", "admin/v3/info").read(), b"text")
    same(urllib.request.urlopen(root.presigned_get_object("minio", "admin/v3/info")).read(), b"text")
    refused("weed shell", admin.config_set, "region", {"name": "x"})
    root.remove_object("minio", "admin/v3/info")
same(json.loads(admin.info())["mode"], "online")

admin.user_add("ann", "ann-secret")
admin.policy_add("photos", policy=allow("s3:*"))
assert "photos" in json.loads(admin.policy_list()) and "photos/*" in admin.policy_info("photos")
admin.policy_set("readonly,writeonly", user="ann")
admin.policy_set("photos", user="ann")
same(json.loads(admin.user_list())["ann"]["policyName"], "photos")
admin.group_add("staff", ["ann"])
admin.group_enable("staff")
admin.attach_policy(["readonly"], group="staff")
same(json.loads(admin.group_list()), ["staff"])
same(json.loads(admin.group_info("staff"))["members"], ["ann"])
entities = json.loads(admin.get_policy_entities(["ann", "nobody"], ["staff"], ["photos", "diagnostics"]))
staff = [{"group": "staff", "policies": ["readonly"]}]
same(entities["userMappings"], [{"user": "ann", "policies": ["photos"], "memberOfMappings": staff}])
same(entities["groupMappings"], staff)
same(entities["policyMappings"], [{"policy": "photos", "users": ["ann"], "groups": None}])
write(s3_of("ann", "ann-secret"))
refused("403", admin_of("ann", "ann-secret").policy_set, "consoleAdmin", user="ann")
admin.user_disable("ann")
same(json.loads(admin.user_info("ann"))["status"], "disabled")
admin.user_enable("ann")

admin.add_service_account(access_key="app", secret_key="app-secret", policy=allow("s3:GetObject"))
assert "expiration" not in json.loads(admin.get_service_account("app"))
assert "app" in [account["accessKey"] for account in json.loads(admin.list_service_account(ROOT[0]))["accounts"]]
refused("AccessDenied", write, s3_of("app", "app-secret"))
admin.update_service_account(access_key="app", secret_key="new-secret", policy=allow("s3:PutObject"))
write(s3_of("app", "new-secret"))
admin.delete_service_account("app")
refused("404", admin.get_service_account, "app")

admin.bucket_quota_set("photos", 1 << 20)
same(json.loads(admin.bucket_quota_get("photos"))["quota"], 1 << 20)
admin.bucket_quota_clear("photos")
admin.detach_policy(["photos"], user="ann")
admin.policy_remove("photos")
admin.group_remove("staff", ["ann"])
admin.group_remove("staff")
admin.user_remove("ann")
if IS_WEED:
    admin.service_restart()
    root.remove_bucket("minio")  # so no call has become an object
