package kvservice

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"time"

	"raftkv/part5-dedup/api"
)

// maxBodyBytes is the limit for the size of a request.
const maxBodyBytes = 1 << 20

// ServeHTTP starts the service: it applies committed entries and answers the clients that
// connect to listener. It returns at once. Call it once. Shutdown closes listener.
func (kvs *KVService) ServeHTTP(listener net.Listener) {
	kvs.srv = &http.Server{
		Handler:           kvs.handler(),
		ReadHeaderTimeout: 5 * time.Second,
		BaseContext:       func(net.Listener) context.Context { return kvs.ctx },
	}
	kvs.wg.Go(kvs.runUpdater)
	kvs.wg.Go(func() { _ = kvs.srv.Serve(listener) }) // until Shutdown
}

// Shutdown stops the service and returns when all its goroutines have ended. Open requests
// get StatusFailedCommit. If a connection is still busy after one second, Shutdown closes
// it. Shutdown does not stop the raft.Server.
func (kvs *KVService) Shutdown() {
	kvs.quit()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if kvs.srv.Shutdown(ctx) != nil {
		kvs.srv.Close()
	}
	kvs.wg.Wait()
}

func (kvs *KVService) handler() http.Handler {
	mux := http.NewServeMux()
	for route, handle := range map[string]http.HandlerFunc{
		"get": kvs.handleGet, "put": kvs.handlePut, "append": kvs.handleAppend, "cas": kvs.handleCAS,
	} {
		mux.HandleFunc("POST /"+route, handle)
		mux.HandleFunc("POST /"+route+"/{$}", handle)
	}
	return mux
}

func (kvs *KVService) handleGet(w http.ResponseWriter, req *http.Request) {
	var gr api.GetRequest
	if !readRequestJSON(w, req, &gr) {
		return
	}
	result, err := kvs.execute(req.Context(), Command{Kind: CommandGet, Key: gr.Key, Identity: gr.Identity})
	sendHTTPResponse(w, api.GetResponse{Head: head(err), KeyFound: result.ResultFound, Value: result.ResultValue})
}

func (kvs *KVService) handlePut(w http.ResponseWriter, req *http.Request) {
	var pr api.PutRequest
	if !readRequestJSON(w, req, &pr) {
		return
	}
	result, err := kvs.execute(req.Context(), Command{Kind: CommandPut, Key: pr.Key, Value: pr.Value, Identity: pr.Identity})
	sendHTTPResponse(w, api.PutResponse{Head: head(err), KeyFound: result.ResultFound, PrevValue: result.ResultValue})
}

func (kvs *KVService) handleAppend(w http.ResponseWriter, req *http.Request) {
	var ar api.AppendRequest
	if !readRequestJSON(w, req, &ar) {
		return
	}
	result, err := kvs.execute(req.Context(), Command{Kind: CommandAppend, Key: ar.Key, Value: ar.Value, Identity: ar.Identity})
	sendHTTPResponse(w, api.AppendResponse{Head: head(err), KeyFound: result.ResultFound, PrevValue: result.ResultValue})
}

func (kvs *KVService) handleCAS(w http.ResponseWriter, req *http.Request) {
	var cr api.CASRequest
	if !readRequestJSON(w, req, &cr) {
		return
	}
	result, err := kvs.execute(req.Context(), Command{Kind: CommandCAS, Key: cr.Key, Value: cr.Value, CompareValue: cr.CompareValue, Identity: cr.Identity})
	sendHTTPResponse(w, api.CASResponse{Head: head(err), KeyFound: result.ResultFound, PrevValue: result.ResultValue})
}

// head returns the Head for an error of execute.
func head(err error) api.Head {
	switch {
	case err == nil:
		return api.Head{RespStatus: api.StatusOK}
	case errors.Is(err, errFailedCommit):
		return api.Head{RespStatus: api.StatusFailedCommit, Error: err.Error()}
	case errors.Is(err, errDuplicateRequest):
		return api.Head{RespStatus: api.StatusDuplicateRequest, Error: err.Error()}
	default: // Submit refused the command
		return api.Head{RespStatus: api.StatusNotLeader, Error: err.Error()}
	}
}

// readRequestJSON reads the body of a request into target. If the body is wrong, it answers
// the client and returns false.
func readRequestJSON(w http.ResponseWriter, req *http.Request, target interface{ Validate() error }) bool {
	err := func() error {
		if media, _, err := mime.ParseMediaType(req.Header.Get("Content-Type")); err != nil || media != "application/json" {
			return errors.New("expected Content-Type application/json")
		}
		decoder := json.NewDecoder(http.MaxBytesReader(w, req.Body, maxBodyBytes))
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(target); err != nil {
			return err
		}
		if _, err := decoder.Token(); err != io.EOF {
			return errors.New("something follows the request")
		}
		return target.Validate()
	}()
	if err != nil {
		http.Error(w, fmt.Sprintf("bad request, nothing was done: %v", err), http.StatusBadRequest)
	}
	return err == nil
}

func sendHTTPResponse(w http.ResponseWriter, response any) {
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(response) // after an error the client is gone
}
