# Changes compose.yaml for a cluster that began with a restore on server 1: docs/deploy/containers.md.
# An empty variable counts as not set.
services:
  kv1:
    environment: {RAFTKV_CLUSTER: ""}
  kv2:
    environment: {RAFTKV_CLUSTER: "", RAFTKV_JOIN: "kv1:8080", RAFTKV_JOIN_WAIT: 1m, RAFTKV_ADVERTISE_RAFT: "kv2:9080"}
  kv3:
    environment: {RAFTKV_CLUSTER: "", RAFTKV_JOIN: "kv1:8080", RAFTKV_JOIN_WAIT: 1m, RAFTKV_ADVERTISE_RAFT: "kv3:9080"}
