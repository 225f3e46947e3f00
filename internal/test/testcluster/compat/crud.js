// @trubavuong/seaweedfs, as it is. It sends all requests to a master, and follows the redirects to the public addresses.
//
// Usage: node crud.js MASTER_URL FID..., with the module in NODE_PATH.
// Creates a blob. Then reads, updates and deletes that blob and the given blobs, which must hold "old".
"use strict";

const assert = require("assert");
const crypto = require("crypto");
const { buffer } = require("stream/consumers");
const { BlockStorage } = require("@trubavuong/seaweedfs");

async function main(url, ...fids) {
  const store = new BlockStorage(url);
  const created = await store.add(Buffer.from("old"));
  for (const fid of [created.fid, ...fids]) {
    assert.strictEqual(String(await buffer(await store.get(fid))), "old");
    for (const data of [crypto.randomBytes(30000), Buffer.from("new")]) {
      assert.strictEqual((await store.replace(fid, data)).size, data.length);
      assert.deepStrictEqual(await buffer(await store.get(fid)), data);
    }
    await store.delete(fid);
    await assert.rejects(store.get(fid));
  }
}

main(...process.argv.slice(2)).then(
  () => process.exit(0),
  (error) => {
    console.error(error.stack);
    process.exit(1);
  },
);
