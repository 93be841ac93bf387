apiVersion: v2
name: rustfs-metadata
description: A Raft-replicated metadata service and S3 store
kubeVersion: ">=1.27.0-0"
version: 1.1.0
appVersion: 1.1.0
