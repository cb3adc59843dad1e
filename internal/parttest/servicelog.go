package parttest

import "fmt"

// ServiceLog carries the lines that a part's service writes with kvlog to a trace.
type ServiceLog struct {
	write     func(line string) // nil unless the run is traced
	following bool
	early     []string // a service can log while it starts, before anyone can call FollowLog
}

const mostEarlyLines = 50

// Logf is the service's Log function.
func (l *ServiceLog) Logf(format string, args ...any) {
	if l.write != nil {
		l.write(fmt.Sprintf(format, args...))
	} else if !l.following && len(l.early) < mostEarlyLines {
		l.early = append(l.early, fmt.Sprintf(format, args...))
	}
}

// Source returns the value that an adapter embeds so that [FollowLog] finds l.
func (l *ServiceLog) Source() LogSource { return LogSource{l} }

// LogSource leads to a [ServiceLog]. Embedding it adds no exported method to an adapter.
type LogSource struct{ serviceLog *ServiceLog }

func (s LogSource) source() *ServiceLog { return s.serviceLog }

// FollowLog passes each line that a node's service logs to write, or discards the lines if write is nil. It does
// nothing unless the node embeds a [LogSource].
func FollowLog(node any, write func(line string)) {
	if s, ok := node.(interface{ source() *ServiceLog }); ok && s.source() != nil {
		l := s.source()
		l.write, l.following = write, true
		for _, line := range l.early {
			l.Logf("%s", line)
		}
	}
}
