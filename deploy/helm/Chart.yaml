apiVersion: v2
name: weed
description: A store for S3 objects, files and blobs, on one node or as a cluster
type: application
version: 0.9.0
appVersion: "0.9.0"
