package chaos

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
)

// Some calls overwrite a key with a value of a realistic size, so that results outgrow the session table.
// The history would not fit into memory with such values, so it holds only the label that begins each.

const (
	putEvery      = 12 // one call in so many is such a put
	maxValueBytes = 400 << 10
)

// drawLabel returns a label that has the token and a random size. Each order of magnitude is equally likely.
func drawLabel(token string, random *rand.Rand) string {
	return fmt.Sprintf("%.0f bytes %s", math.Pow(maxValueBytes, random.Float64()), token)
}

// padded returns the value that a label stands for.
func padded(label string) string {
	var size int
	_, _ = fmt.Sscanf(label, "%d", &size) // a text without a size gets no padding
	return label + strings.Repeat("-", min(max(size, 0), maxValueBytes))
}

// unpadded is the reverse of padded. It returns any other value as it is, so a damaged one matches no write.
func unpadded(value string) string {
	if label := strings.TrimRight(value, "-"); label != value && padded(label) == value {
		return strings.Clone(label)
	}
	return value
}
