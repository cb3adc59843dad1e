//go:build long

package kvservice

import "testing"

// Clients that are slow, or stop, are cut off after the timeouts, and other clients do not
// notice them.
func TestSystemSlowClientsAreCutOff(t *testing.T) {
	slowClients(t, 5)
}
