//go:build long

package clientchaos

import "testing"

func TestOneFaultIsInvisibleInEveryCombination(t *testing.T) {
	for goroutines, sizes := range map[int][]int{1: {100, 4 << 10, 100 << 10, 1 << 20}, 64: {100, 4 << 10, 100 << 10}, 1000: {100, 4 << 10}} {
		for _, size := range sizes {
			for name, row := range calls {
				for _, c := range []cell{{}, {crash: true}, {keyed: true}, {crash: true, keyed: true}} {
					if (row.keyed || !c.keyed) && (c.crash || !row.reads) { // LoseAnswers waits for a write
						c.call, c.size, c.goroutines = name, size, goroutines
						c.test(t)
					}
				}
			}
		}
	}
}
