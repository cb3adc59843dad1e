package retry

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The callers of a batch come back with new writes while the answers are delivered. These writes must
// be sent together, even if the batch was so slow that the queue no longer counted it as in flight.
func TestWritesWaitWhileABatchIsDelivered(t *testing.T) {
	for name, before := range map[string]func(*Queue[int], *Batch){
		"a quick batch":   func(*Queue[int], *Batch) {},
		"after its hold":  func(q *Queue[int], b *Batch) { q.Finish(b) },
		"after its retry": func(q *Queue[int], b *Batch) { q.Attempt(b) },
	} {
		t.Run(name, func(t *testing.T) {
			q := Queue[int]{waiting: []int{1, 2}}
			require.True(t, q.Add(3))
			_, b := q.Next(3)
			q.Attempt(&b)
			before(&q, &b)

			q.Delivered(&b)
			for w := 4; w <= 6; w++ {
				require.False(t, q.Add(w), "write %d leaves without the others", w)
			}
			require.True(t, q.Finish(&b))
			writes, next := q.Next(len(q.Waiting()))
			require.Equal(t, []int{4, 5, 6}, writes)

			require.False(t, q.Finish(&next))
			require.Zero(t, q.batches)
			require.Zero(t, q.writes)
		})
	}
}

// Some writes are already waiting when a batch's answers are delivered. They must not be sent as soon
// as the first caller of that batch writes again, but wait for the other callers too.
func TestWaitingWritesCountAsPartOfADeliveredBatch(t *testing.T) {
	q := Queue[int]{waiting: []int{1}}
	require.True(t, q.Add(2))
	_, b := q.Next(2)
	require.False(t, q.Add(3))
	require.False(t, q.Add(4))

	q.Delivered(&b)
	require.False(t, q.Add(5))
	require.False(t, q.Add(6))
	require.True(t, q.Finish(&b))
	require.Equal(t, []int{3, 4, 5, 6}, q.Waiting())
	require.Zero(t, q.writes)
}
