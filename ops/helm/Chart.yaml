apiVersion: v2
name: rustfs-metadata
description: A Raft-replicated metadata service and S3 store
kubeVersion: ">=1.27.0-0"
# script/package fills in both versions.
version: 0.0.0
appVersion: 0.0.0
