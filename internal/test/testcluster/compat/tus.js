// The public Node client of the tus protocol, as it is, against a filer.
//
// Usage: node tus.js FILER_HOST:PORT, with the module in NODE_PATH. An exception says what failed.
"use strict";

const assert = require("assert");
const crypto = require("crypto");
const { Upload } = require("tus-js-client");

const filer = "http://" + process.argv[2];
const data = crypto.randomBytes(9_000_000);

function upload(options) {
  return new Promise((onSuccess, onError) => {
    const metadata = { filename: "film.bin", filetype: "video/x-weed" };
    new Upload(data, { endpoint: filer + "/.tus/js/", retryDelays: null, metadata, onSuccess, onError, ...options }).start();
  });
}

(async () => {
  for (const options of [{}, { chunkSize: 2_000_000 }, { uploadDataDuringCreation: true }]) {
    await upload(options);
    const stored = await fetch(filer + "/js/film.bin");
    assert.strictEqual(stored.headers.get("content-type"), "video/x-weed");
    assert(Buffer.from(await stored.arrayBuffer()).equals(data), "another content is stored");
    await fetch(filer + "/js/film.bin", { method: "DELETE" });
  }
  await assert.rejects(upload({ parallelUploads: 2 }), /Upload-Concat is not supported/);
  console.log("ok   tus-js-client");
})();
