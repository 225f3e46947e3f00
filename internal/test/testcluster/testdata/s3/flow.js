#!/usr/bin/env node
// What programs do with the AWS SDK for JavaScript, in its default settings.
const assert = require("node:assert/strict");
const { randomBytes } = require("node:crypto");
const { Readable } = require("node:stream");
const s3 = require("@aws-sdk/client-s3");
const { Upload } = require("@aws-sdk/lib-storage");
const { getSignedUrl } = require("@aws-sdk/s3-request-presigner");

const Bucket = "javascript";
const client = new s3.S3Client({});
const send = (name, fields) => client.send(new s3[name + "Command"]({ Bucket, ...fields }));
const read = async (Key) => Buffer.from(await (await send("GetObject", { Key })).Body.transformToByteArray());

async function main() {
  await send("CreateBucket");
  const keys = ["a", "a/", "a/../b", "a//b", "foo+1/x", "foo/x", "ключ и +%20?#&"];
  for (const Key of keys) {
    await send("PutObject", { Key, Body: Key, Metadata: { name: "value" } });
    assert.equal(String(await read(Key)), Key);
  }
  const listed = [];
  for await (const page of s3.paginateListObjectsV2({ client, pageSize: 2 }, { Bucket })) listed.push(...page.Contents.map((o) => o.Key));
  assert.deepEqual(listed, keys);
  await assert.rejects(read("none"), s3.NoSuchKey);

  const large = randomBytes(12 << 20);
  await new Upload({ client, params: { Bucket, Key: "large", Body: Readable.from([large]) } }).done();
  assert(large.equals(await read("large")));

  const locks = await Promise.allSettled([..."12345678"].map((Body) => send("PutObject", { Key: "lock", Body, IfNoneMatch: "*" })));
  assert.deepEqual(locks.map((lock) => lock.reason?.name ?? "").sort(), ["", ...Array(7).fill("PreconditionFailed")]);

  const link = (name) => getSignedUrl(client, new s3[name + "Command"]({ Bucket, Key: "sent" }));
  assert.equal((await fetch(await link("PutObject"), { method: "PUT", body: "by a link" })).status, 200);
  assert.equal(await (await fetch(await link("GetObject"))).text(), "by a link");

  const Objects = (await send("ListObjectsV2")).Contents.map(({ Key }) => ({ Key }));
  assert.equal((await send("DeleteObjects", { Delete: { Objects } })).Deleted.length, Objects.length);
  await send("DeleteBucket");
}

main();
