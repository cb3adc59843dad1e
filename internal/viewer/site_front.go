package viewer

import (
	"context"
	"fmt"
	"net/url"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"raftkv/cmd/raftkv/page"
	"raftkv/internal/explore"
)

// election returns the run of the site's first page, and its link: five servers of part 1 elect a
// leader, the leader crashes, and the others elect a new one.
func election() (link string, frames []page.Frame, err error) {
	link = "part=part1&servers=5&seed=1"
	frames, leader, err := untilLeader(link, 0)
	if err != nil {
		return "", nil, err
	}
	link += fmt.Sprintf("&do=%d:crash+%d", len(frames)-1, leader)
	frames, _, err = untilLeader(link, len(frames))
	return link, frames, err
}

// untilLeader simulates the run that an explorer link describes. It returns the frames until a server
// has won an election and has led for two rounds of heartbeats. It ignores elections before the frame
// with the index given by "from".
func untilLeader(link string, from int) (frames []page.Frame, leader int, err error) {
	const twoRounds = 90 // ms; a leader of part 1 sends heartbeats at once, and then every 50 ms
	run := explore.Follow(link)
	for i := from; i < len(run.Frames); i++ {
		if won := run.Frames[i]; won.Line != nil && won.Line.Turn == "leader" {
			end := slices.IndexFunc(run.Frames, func(f page.Frame) bool { return f.World.Now > won.World.Now+twoRounds })
			if end >= 0 {
				return run.Frames[:end], won.Line.Server, nil
			}
		}
	}
	return nil, 0, fmt.Errorf("the first page needs an election, but the run %q has no lasting leader. %s", link, run.Error)
}

// origin returns the URL from which a folder was cloned. It returns "" if the folder has no such remote,
// or if git is not installed.
func origin(ctx context.Context, root string) string {
	// Without --git-dir, git would answer for any repository that has the folder somewhere inside.
	out, _ := exec.CommandContext(ctx, "git", "--git-dir", filepath.Join(root, ".git"), "config", "--local", "remote.origin.url").Output()
	return strings.TrimSpace(string(out))
}

// overSSH matches an SSH remote on a host that is known to serve a web page at the same path.
var overSSH = regexp.MustCompile(`^(?:ssh://)?git@(github\.com|gitlab\.com|codeberg\.org|bitbucket\.org)(?::\d+/|:/?|/)`)

// webAddress returns the web page of a git remote, or "" if that is unknown. The site is public, so the
// address has no user name, password or query.
func webAddress(remote string) string {
	u, err := url.Parse(overSSH.ReplaceAllString(remote, "https://$1/"))
	if err != nil || u.Scheme != "https" || u.Host == "" {
		return ""
	}
	address := url.URL{Scheme: u.Scheme, Host: u.Host, Path: strings.TrimSuffix(strings.TrimSuffix(u.Path, "/"), ".git")}
	return address.String()
}
