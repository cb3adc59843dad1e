package main

import (
	"testing"

	"raftkv/internal/kv/promise"
)

func TestPromisedCommands(t *testing.T) {
	promise.Keep(t, "../../internal/promised/raftlab.txt", promise.Commands(newCommand()))
}
