package parttest

import (
	"fmt"
	"reflect"
)

// ServiceLog carries the lines that a part's service writes with kvlog to a trace.
type ServiceLog struct {
	write     func(line string) // nil unless the run is traced
	following bool
	early     []string // a service can log while it starts, before anyone can call FollowLog
}

const mostEarlyLines = 50

// AttachLog makes a part's *KVService log to l.
func (l *ServiceLog) AttachLog(service any) { SetLog(service, l.logf) }

// SetLog is service.Log = logf for the *KVService of any part. That field is in a file that students hand in, so
// SetLog does nothing if a solution has removed it, changed its type or already set it.
func SetLog(service any, logf func(format string, args ...any)) {
	for field, value := range reflect.ValueOf(service).Elem().Fields() {
		if field.Name == "Log" && field.Type == reflect.TypeOf(logf) && value.IsNil() {
			value.Set(reflect.ValueOf(logf))
		}
	}
}

func (l *ServiceLog) logf(format string, args ...any) {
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
			l.logf("%s", line)
		}
	}
}
