// Package digits formats measured numbers.
package digits

import (
	"fmt"
	"math"
)

// Two rounds x to two significant digits. In a measurement, a third digit would only be noise.
func Two(x float64) string {
	if x <= 0 {
		return "0"
	}
	unit := math.Pow(10, math.Floor(math.Log10(x))-1)
	x = math.Round(x/unit) * unit
	const slack = 1e-9 // so that 0.1 is not taken for 0.0999…
	return fmt.Sprintf("%.*f", max(0, 1-int(math.Floor(math.Log10(x)+slack))), x)
}
