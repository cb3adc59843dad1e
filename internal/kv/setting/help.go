package setting

import (
	"regexp"
	"strings"
)

// placeholders has the placeholders of the text flags that several commands or programs share.
var placeholders = map[string]string{
	"certs": "DIR", "data": "DIR", "dir": "DIR",
	"http": "ADDR", "raft": "ADDR", "advertise-http": "ADDR", "advertise-raft": "ADDR", "metrics-http": "ADDR",
	"cluster": "ID=ADDR,...", "cluster-name": "NAME", "join": "HTTPADDR", "hosts": "NAME,...",
	"memory": "SIZE", "prefix": "PREFIX",
}

var backquoted = regexp.MustCompile("`([^`]*)`")

// Placeholder returns the word that stands for a flag's value in the help, such as N or DIR, and the
// usage text without backquotes. kind is the result of Value.Type. A switch has no placeholder.
//
// As in package flag, the first word in backquotes in usage chooses the placeholder.
func Placeholder(name, kind, usage string) (placeholder, plainUsage string) {
	plainUsage = backquoted.ReplaceAllString(usage, "$1")
	switch chosen := backquoted.FindStringSubmatch(usage); {
	case kind == "bool":
		return "", plainUsage
	case chosen != nil:
		return strings.ToUpper(chosen[1]), plainUsage
	case isInteger(kind):
		return "N", plainUsage
	case kind == "float64":
		return "NUMBER", plainUsage
	case kind == "duration":
		return "DURATION", plainUsage
	case placeholders[name] != "":
		return placeholders[name], plainUsage
	}
	return "TEXT", plainUsage
}
