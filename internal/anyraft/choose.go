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
	Others  []*Raft // the services that are not tested

	NearMisses []string // for each package that nearly is a service of the posts: a sentence that says what it lacks

	// ServiceIsOptional is true if a service that is unfinished, or that raftlab cannot run, does not fail the test.
	// That holds for the posts' service in a folder whose Raft has the posts' own constructor, because readers
	// test such a folder long before they finish the service.
	ServiceIsOptional bool
}

// Choose finds the Raft and the key/value service to test in dir. If several services of the posts use
// the Raft, it chooses the last by name, so that part 5 wins over part 4.
func Choose(dir string) (c Choice, err error) {
	if c.Service, err = FindService(dir); err != nil {
		return c, err
	}
	if c.Service != nil { // a service of MIT's course
		c.Others = slices.DeleteFunc(allServices(dir), func(r *Raft) bool { return sameFolder(r.serviceDir, c.Service.serviceDir) })
		c.Raft, err = Find(c.Service.Dir)
		return c, err
	}
	c.Others, c.NearMisses = postsServices(dir)
	if c.Raft, err = Find(dir); err == nil {
		c.ServiceIsOptional = !c.Raft.renamed
	} else if c.Raft, err = c.raftOutside(err); err != nil {
		return c, err
	}
	c.Raft.noSockets = !c.ServiceIsOptional
	c.takeLastService()
	return c, nil
}

// raftOutside is for a folder in which [Find] has failed with findErr. If the folder has services but no Raft,
// raftOutside returns the Raft that the last service imports. Otherwise it adds advice to findErr.
func (c *Choice) raftOutside(findErr error) (*Raft, error) {
	_, hasNoRaft := errors.AsType[noRaftError](findErr)
	switch {
	case hasNoRaft && len(c.Others) > 0:
		last := c.Others[len(c.Others)-1]
		if raft := postsRaftIn(last.Dir, last.pkg.dir); raft != nil {
			return raft, raft.findModule()
		}
		return nil, findErr
	case hasNoRaft && len(c.NearMisses) > 0:
		return nil, fmt.Errorf("%w\n%s", findErr, strings.Join(c.NearMisses, "\n"))
	}
	for _, service := range c.Others {
		findErr = fmt.Errorf("%w\n  raftlab test %s   # a key/value service, and its Raft", findErr, Quote(service.ServiceDir))
	}
	return nil, findErr
}

// takeLastService moves the last service that uses c.Raft from c.Others to c.Service, if there is such a service.
func (c *Choice) takeLastService() {
	for i, service := range slices.Backward(c.Others) {
		if sameFolder(service.pkg.dir, c.Raft.pkg.dir) {
			c.Service, c.Others = service, slices.Delete(c.Others, i, i+1)
			return
		}
	}
}
