package viewer

import (
	"raftkv/internal/explore"
	"raftkv/internal/parttest"
)

// runResponse is a run as the page receives it. A long test has tens of thousands of frames, and a browser could not
// load a copy of a large store for each of them.
type runResponse struct {
	explore.Run

	// Changed has an element for each frame whose server is sent without its Data. The element holds the values that
	// differ from that server's previous Data.
	Changed map[int]map[string]string `json:",omitempty"`
}

// newRunResponse removes the repeated values from the frames of a recorded run.
func newRunResponse(run explore.Run) runResponse {
	response := runResponse{Run: run, Changed: map[int]map[string]string{}}
	if run.About == "" { // the page completes only the frames of recorded runs
		return response
	}
	stores := map[int]map[string]string{} // by server
	for i, frame := range run.Frames {
		if len(frame.World.Servers) != 1 { // not a step
			continue
		}
		server := &frame.World.Servers[0]
		changed := parttest.ChangedValues(stores[server.ID], server.Data)
		stores[server.ID] = server.Data
		if changed != nil {
			response.Changed[i], server.Data = changed, nil
		}
	}
	return response
}
