package anyraft

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Choice is what raftlab test tests in a folder.
type Choice struct {
	Raft    *Raft
	Service *Raft   // the same Raft with its key/value service; nil if no service is tested
	Others  []*Raft // the services of the posts that are not tested

	NearMisses []string // for each package that nearly is a service of the posts: a sentence that says what it lacks

	// OnlyNotes is true if the service's failures do not count. That holds for the posts' service in a folder
	// whose Raft has the posts' own constructor. Scripts rely on the exit code for such a folder as the
	// verdict on its Raft.
	OnlyNotes bool
}

// Choose finds the Raft and the key/value service to test in dir. If several services of the posts use
// the Raft, it chooses the last by name, so that part 5 wins over part 4.
func Choose(dir string) (c Choice, err error) {
	if c.Service, err = FindService(dir); err != nil {
		return c, err
	}
	if c.Service != nil {
		c.Raft, err = Find(c.Service.Dir)
		return c, err
	}
	c.Others, c.NearMisses = postsServices(dir)
	c.Raft, err = Find(dir)
	_, none := errors.AsType[noRaftError](err)
	switch {
	case err == nil:
		c.OnlyNotes = !c.Raft.renamed
	case none && len(c.Others) > 0: // the Raft is outside of the folder
		last := c.Others[len(c.Others)-1]
		c.Raft = postsRaftIn(last.Dir, last.pkg.dir)
		if c.Raft == nil {
			return c, err
		}
		err = c.Raft.findModule()
	case none && len(c.NearMisses) > 0:
		return c, fmt.Errorf("%w\n%s", err, strings.Join(c.NearMisses, "\n"))
	default:
		for _, service := range c.Others {
			err = fmt.Errorf("%w\n  raftlab test %s   # a key/value service, and its Raft", err, Quote(service.ServiceDir))
		}
		return c, err
	}
	c.Raft.noSockets = !c.OnlyNotes
	for i, service := range slices.Backward(c.Others) {
		if sameFolder(service.pkg.dir, c.Raft.pkg.dir) {
			c.Service, c.Others = service, slices.Delete(c.Others, i, i+1)
			break
		}
	}
	return c, err
}
