package main

import (
	"testing"

	"raftkv/internal/kv/promise"
)

func TestPromisedCommands(t *testing.T) {
	promise.Keep(t, "../../internal/promised/raftkv.txt", promise.Commands(rootCommand()))
}
