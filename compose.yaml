# Three servers on one machine: docs/deploy/containers.md.

x-server: &server
  build: .
  healthcheck:
    test: ["CMD", "/raftkv", "health"]
    interval: 2s
    timeout: 5s
    retries: 3
    start_period: 1m
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

x-cluster: &cluster
  # Names, because a container can get another IP address at each start.
  RAFTKV_CLUSTER: 1=kv1:9080,2=kv2:9080,3=kv3:9080
  # Without certificates, every client that reaches a port can read and change all data.
  # So the ports below are published on loopback only. Use Docker 28 or later: older
  # versions let other machines of the local network reach such ports.
  RAFTKV_INSECURE: "true"

services:
  kv1:
    <<: *server
    environment:
      <<: *cluster
      RAFTKV_ID: "1"
    ports: ["127.0.0.1:8080:8080"]
    volumes: ["kv1:/data"]
  kv2:
    <<: *server
    environment:
      <<: *cluster
      RAFTKV_ID: "2"
    ports: ["127.0.0.1:8081:8080"]
    volumes: ["kv2:/data"]
  kv3:
    <<: *server
    environment:
      <<: *cluster
      RAFTKV_ID: "3"
    ports: ["127.0.0.1:8082:8080"]
    volumes: ["kv3:/data"]

volumes:
  kv1:
  kv2:
  kv3:

networks:
  default:
    name: raftkv
