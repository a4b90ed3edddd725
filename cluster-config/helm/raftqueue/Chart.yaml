apiVersion: v2
name: raftqueue
description: A durable, Raft-replicated job queue that needs no external database
type: application
version: 2.0.0
appVersion: 2.0.0
# The StatefulSet numbers its pods from 1, which is a stable feature since Kubernetes 1.31.
kubeVersion: ">=1.31.0-0"
keywords: [job-queue, raft]
