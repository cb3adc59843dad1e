package promised

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"github.com/stretchr/testify/require"

	"raftkv/api"
	"raftkv/internal/kv/promise"
	"raftkv/kvservice/kvtest"
)

func TestPromisedRoutesAndMetrics(t *testing.T) {
	cluster := kvtest.Start(t)
	cluster.Leader()
	lines := slices.Concat(routes(t, cluster.Addrs()[0]), metricsInSources(t))
	// Some metrics appear only after a server has forwarded a write, or has received a forwarded
	// write.
	for _, addr := range cluster.Addrs() {
		require.Eventually(t, func() bool {
			status, _ := ask(t, "POST", addr, api.PathPut, `{"Key": "k", "Value": "v"}`)
			return status == http.StatusOK
		}, time.Minute, 10*time.Millisecond)
	}
	for _, addr := range cluster.Addrs() {
		lines = append(lines, servedMetrics(t, addr)...)
	}
	promise.Keep(t, "http.txt", lines)
}

func ask(t *testing.T, method, addr, path, body string) (status int, text string) {
	request, err := http.NewRequestWithContext(t.Context(), method, "http://"+addr+path, strings.NewReader(body))
	require.NoError(t, err)
	request.Header.Set("Content-Type", "application/json")
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return response.StatusCode, string(answer)
}

// routes returns the methods and paths that a server accepts. It probes them with invalid bodies, so
// the store does not change.
func routes(t *testing.T, addr string) (lines []string) {
	for _, path := range literals(t, pathLiteral, "api", "kvservice") {
		for method, body := range map[string]string{"GET": "", "POST": "{"} {
			if status, _ := ask(t, method, addr, path, body); status != http.StatusNotFound && status != http.StatusMethodNotAllowed {
				lines = append(lines, fmt.Sprintf("route %s %s", method, path))
			}
		}
	}
	return lines
}

var (
	pathLiteral = regexp.MustCompile(`"((?:/[a-z][a-z.-]*)+)"`)
	metricName  = regexp.MustCompile(`"((?:raftkv|raft|dedup)_[a-z_]+)"`)
)

// metricsInSources also finds the metrics that only some servers have, such as those with certificates.
func metricsInSources(t *testing.T) (lines []string) {
	for _, name := range literals(t, metricName, "kvservice") {
		lines = append(lines, "metric "+name)
	}
	return lines
}

// literals returns the texts that a pattern finds in the code of some packages.
func literals(t *testing.T, pattern *regexp.Regexp, folders ...string) (found []string) {
	for _, folder := range folders {
		files, err := filepath.Glob(filepath.Join("../..", folder, "*.go"))
		require.NoError(t, err)
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			text, err := os.ReadFile(file)
			require.NoError(t, err)
			for _, m := range pattern.FindAllStringSubmatch(string(text), -1) {
				found = append(found, m[1])
			}
		}
	}
	return found
}

// servedMetrics returns the type and the labels of our own metrics.
func servedMetrics(t *testing.T, addr string) (lines []string) {
	_, text := ask(t, "GET", addr, "/metrics", "")
	parser := expfmt.NewTextParser(model.UTF8Validation)
	families, err := parser.TextToMetricFamilies(strings.NewReader(text))
	require.NoError(t, err)
	for name, family := range families {
		// Skip the metric for free disk space, because not every operating system reports it.
		if !metricName.MatchString(`"`+name+`"`) || strings.Contains(name, "free_bytes") {
			continue
		}
		lines = append(lines, fmt.Sprintf("metric %s: %s", name, strings.ToLower(family.GetType().String())))
		for _, label := range family.GetMetric()[0].GetLabel() {
			lines = append(lines, fmt.Sprintf("metric %s: label %s", name, label.GetName()))
		}
	}
	return lines
}
