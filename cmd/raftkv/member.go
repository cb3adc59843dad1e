package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"raftkv/api"
	"raftkv/kvclient"
)

func memberCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "member",
		Short: "Show and change the cluster's membership",
		Long: `Voters elect the leader and commit writes. Learners only receive the log. You
can send these commands to any server. If a command is interrupted, repeat it:
it resumes where it left off.

A change is refused unless a majority of the new voters has responded to the
leader within two election timeouts, because the cluster would otherwise stop.
Remove dead or hung servers first.`,
		Example: examples(
			"raftkv member list",
			"raftkv member add 4=127.0.0.1:9083",
			"raftkv member replace 2=5@127.0.0.1:9084",
			"raftkv member promote 4",
			"raftkv member demote 3",
			"raftkv member remove 3",
		),
	}
	isGroup(cmd)
	cmd.AddCommand(memberListCommand(), changing(memberAddCommand()), changing(memberReplaceCommand()),
		memberChangeCommand("promote ID…", "Promote learners to voters once they have caught up", promote),
		memberChangeCommand("demote ID…", "Demote voters to learners", demote),
		memberChangeCommand("remove ID…", "Remove servers from the cluster, even the leader", remove))
	return cmd
}

func promote(ctx context.Context, m *memberCall, ids []uint64) (*api.MembersResponse, error) {
	return m.settle(ctx, ids, nil)
}

func demote(ctx context.Context, m *memberCall, ids []uint64) (*api.MembersResponse, error) {
	return m.once(ctx, ids, isVoter, "has no vote", func(ids []uint64) api.MembersRequest {
		return api.MembersRequest{Demote: ids}
	})
}

func remove(ctx context.Context, m *memberCall, ids []uint64) (*api.MembersResponse, error) {
	return m.once(ctx, ids, isMember, "is not a member", func(ids []uint64) api.MembersRequest {
		return api.MembersRequest{Remove: ids}
	})
}

func memberAddCommand() *cobra.Command {
	var f clientFlags
	var learner bool
	cmd := &cobra.Command{
		Use:   "add ID=ADDR…",
		Short: "Add servers",
		Long: `The servers join as learners and are promoted to voters once they have the whole
log. ADDR is the server's --raft address. Start each server first, with raftkv
serve --join. You can interrupt and repeat the command: it resumes where it left
off.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var added []api.NewMember
			for _, arg := range args {
				m, err := parseNewMember(arg)
				if err != nil {
					return err
				}
				added = append(added, m)
			}
			return runMember(&f, cmd, func(ctx context.Context, m *memberCall) (*api.MembersResponse, error) {
				now, err := m.add(ctx, added)
				if err != nil || learner {
					return now, err
				}
				return m.settle(ctx, idsOf(added), nil)
			})
		},
	}
	f.addTo(cmd)
	addForce(cmd)
	cmd.Flags().BoolVar(&learner, "learner", false,
		"keep the servers as learners, which receive the log but do not vote")
	return cmd
}

func memberReplaceCommand() *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:   "replace OLD=NEW@ADDR…",
		Short: "Replace servers with new ones in a single step",
		Long: `Replace adds the new servers as learners, waits until they have the whole log,
and then changes the voters in one step. Start each new server first, with
raftkv serve --join. OLD must be a member, unless NEW is already a voter. You
can interrupt and repeat the command: it resumes where it left off.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var added []api.NewMember
			var removed []uint64
			for _, arg := range args {
				old, rest, ok := strings.Cut(arg, "=")
				id, err := parseID(old)
				if !ok || err != nil {
					return refused("%q is not OLD=NEW@ADDR; use something like 2=4@host:9083", arg)
				}
				m, err := parseNewMember(strings.Replace(rest, "@", "=", 1))
				if err != nil {
					return refused("%q is not OLD=NEW@ADDR; use something like 2=4@host:9083", arg)
				}
				added, removed = append(added, m), append(removed, id)
			}
			for _, m := range added {
				if slices.Contains(removed, m.ID) {
					return refused("server %d cannot be both removed and added; use a different id for the new server",
						m.ID)
				}
			}
			return runMember(&f, cmd, func(ctx context.Context, m *memberCall) (*api.MembersResponse, error) {
				if err := m.checkReplaced(ctx, removed, added); err != nil {
					return nil, err
				}
				if _, err := m.add(ctx, added); err != nil {
					return nil, err
				}
				return m.settle(ctx, idsOf(added), removed)
			})
		},
	}
	f.addTo(cmd)
	addForce(cmd)
	return cmd
}

// changeMembers changes the servers with these ids.
type changeMembers func(ctx context.Context, m *memberCall, ids []uint64) (*api.MembersResponse, error)

// memberChangeCommand returns a command whose arguments are server ids.
func memberChangeCommand(use, short string, change changeMembers) *cobra.Command {
	var f clientFlags
	cmd := &cobra.Command{
		Use:   use,
		Short: short,
		Args:  cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var ids []uint64
			for _, arg := range args {
				id, err := parseID(arg)
				if err != nil {
					return err
				}
				ids = append(ids, id)
			}
			return runMember(&f, cmd, func(ctx context.Context, m *memberCall) (*api.MembersResponse, error) {
				return change(ctx, m, ids)
			})
		},
	}
	f.addTo(cmd)
	addForce(cmd)
	return changing(cmd)
}

func parseID(text string) (uint64, error) {
	id, err := strconv.ParseUint(trimmed(text), 10, 64)
	if err != nil || id == 0 {
		return 0, refused("invalid server id %q; use a positive integer", text)
	}
	return id, nil
}

func parseNewMember(arg string) (api.NewMember, error) {
	number, address, ok := strings.Cut(arg, "=")
	if !ok {
		return api.NewMember{}, refused("%q is not ID=ADDR; use something like 4=host:9083, with the server's "+
			"--raft address", arg)
	}
	id, err := parseID(number)
	if err != nil {
		return api.NewMember{}, err
	}
	address = trimmed(address)
	if err := api.CheckAddress(address); err != nil {
		return api.NewMember{}, refused("invalid address %q in %q: %v; use host:port", address, arg, err)
	}
	return api.NewMember{ID: id, Raft: address}, nil
}

func idsOf(members []api.NewMember) []uint64 {
	var ids []uint64
	for _, m := range members {
		ids = append(ids, m.ID)
	}
	return ids
}

// memberCall runs the steps of one command. Each step reads the members first and changes only
// what is still missing. So the command can be interrupted and repeated.
type memberCall struct {
	client *kvclient.KVClient
	flags  *clientFlags
	notes  io.Writer // progress messages
	force  bool      // allow a change that leaves no live majority

	changed *api.MembersResponse // the result of this command's last change; nil before the first
	open    error                // of the first change whose outcome is unknown; later refusals do not settle it
}

// runMember runs a command and prints the resulting configuration.
func runMember(f *clientFlags, cmd *cobra.Command, steps func(context.Context, *memberCall) (*api.MembersResponse, error)) error {
	return call(f, cmd, memberAction, func(ctx context.Context, client *kvclient.KVClient) (*api.MembersResponse, error) {
		m := &memberCall{client: client, flags: f, notes: cmd.ErrOrStderr()}
		m.force, _ = cmd.Flags().GetBool(forceFlag) // false without the flag
		now, err := steps(ctx, m)
		if err != nil && m.open != nil {
			err = m.open
		}
		if err != nil && m.changed != nil {
			return nil, incomplete(m.changed.Configuration, err)
		}
		return now, err
	}, f.printChange)
}

// incomplete is the failure of a step after an earlier one has changed the members to c. Its exit
// code is 5, because 1, 3 and 4 promise that nothing was done.
func incomplete(c api.Configuration, err error) *failure {
	step := strings.TrimPrefix(memberAction.failure(err).text, memberAction.failed)
	return unknown("only the first step completed (%s), and the second did not finish: %s",
		describeConfiguration(c), strings.TrimLeft(step, ": "))
}

var memberAction = action{
	failed:  "nothing was changed",
	later:   "repeat the command later (`raftkv status` shows the servers)",
	inSteps: true,
	unknown: func(open *kvclient.UnknownError) *failure {
		return unknown("unknown whether the membership has changed (%s); %s", reason(open.Err), repeatAdvice(open))
	},
	refusal: func(status *kvclient.StatusError) *failure {
		switch {
		case status.Status == api.StatusConfigurationChanged:
			return &failure{code: api.ExitNotSwapped, text: "nothing was changed: another command has changed the membership; " +
				"see `raftkv member list` before you retry"}
		case status.Status == api.StatusConditionFailed:
			return refused("nothing was changed: %s, or use --force, which you cannot undo", status.Message)
		case isInvalid(status):
			return refused("nothing was changed: %s", status.Message)
		}
		return nil
	},
}

func (m *memberCall) note(format string, args ...any) {
	fmt.Fprintf(m.notes, "member: %s\n", fmt.Sprintf(format, args...))
}

func (m *memberCall) members(ctx context.Context) (*api.MembersResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, m.flags.timeout)
	defer cancel()
	now, err := confirmedMembers(ctx, m.client)
	if err != nil {
		return nil, unreadableMembers(err)
	}
	return now, nil
}

func unreadableMembers(err error) error {
	if errors.Is(err, kvclient.ErrOtherCluster) {
		return action{failed: "cannot read the members"}.failure(err)
	}
	return unavailable("cannot read the members (%s); `raftkv status` shows each server's view", reason(err))
}

// change changes the configuration once. now is the configuration that the caller has read.
func (m *memberCall) change(ctx context.Context, now *api.MembersResponse, r api.MembersRequest) (*api.MembersResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, m.flags.timeout)
	defer cancel()
	r.Expected, r.RequireLiveMajority = now.Index, new(!m.force)
	next, err := m.client.ChangeMembers(ctx, r)
	if err == nil {
		m.changed = next
		m.note("configuration %d: %s", next.Index, describeConfiguration(next.Configuration))
	}
	if m.open == nil && errors.As(err, new(*kvclient.UnknownError)) {
		m.open = err
	}
	return next, err
}

// add makes the servers learners, except those that are members already.
func (m *memberCall) add(ctx context.Context, members []api.NewMember) (*api.MembersResponse, error) {
	now, err := m.members(ctx)
	if err != nil {
		return nil, err
	}
	var missing []api.NewMember
	for _, wanted := range members {
		switch known := memberOf(now, wanted.ID); {
		case known == nil:
			missing = append(missing, wanted)
		case known.Raft != wanted.Raft && !isVoter(known):
			return nil, refused("server %[1]d is a learner at %[2]s, not at %[3]s; to correct its address, "+
				"run `raftkv member remove %[1]d`, and repeat this command", wanted.ID, known.Raft, wanted.Raft)
		case known.Raft != wanted.Raft:
			return nil, refused("server %d is a member at %s, not at %s; "+
				"give the server at the new address a different id, and then add it, or swap the two with `raftkv member replace`", wanted.ID, known.Raft, wanted.Raft)
		}
	}
	if len(missing) == 0 {
		return now, nil
	}
	return m.change(ctx, now, api.MembersRequest{Add: missing})
}

// checkReplaced refuses to replace a server that is no member. But if its successor votes, then
// this command repeats one that has finished.
func (m *memberCall) checkReplaced(ctx context.Context, old []uint64, successors []api.NewMember) error {
	now, err := m.members(ctx)
	if err != nil {
		return err
	}
	for i, id := range old {
		switch next := successors[i]; {
		case isMember(memberOf(now, id)):
		case isVoter(memberOf(now, next.ID)):
			m.note("server %d is not a member, and server %d is already a voter: nothing to do", id, next.ID)
		default:
			return refused("server %d is not a member (%s); check the id, or use `raftkv member add %d=%s`",
				id, describeConfiguration(now.Configuration), next.ID, next.Raft)
		}
	}
	return nil
}

// once changes the servers for which fits is true. The others need no change.
func (m *memberCall) once(
	ctx context.Context, ids []uint64, fits func(*api.Member) bool, otherwise string,
	request func([]uint64) api.MembersRequest,
) (*api.MembersResponse, error) {
	now, err := m.members(ctx)
	if err != nil {
		return nil, err
	}
	for _, id := range ids {
		if !fits(memberOf(now, id)) {
			m.note("server %d %s: nothing to do", id, otherwise)
		}
	}
	fitting := pick(now, ids, fits)
	if len(fitting) == 0 {
		return now, nil
	}
	return m.change(ctx, now, request(fitting))
}

// memberOf returns the member with this id, or nil.
func memberOf(now *api.MembersResponse, id uint64) *api.Member {
	for i := range now.Members {
		if now.Members[i].ID == id {
			return &now.Members[i]
		}
	}
	return nil
}

func pick(now *api.MembersResponse, ids []uint64, fits func(*api.Member) bool) []uint64 {
	var picked []uint64
	for _, id := range ids {
		if fits(memberOf(now, id)) {
			picked = append(picked, id)
		}
	}
	return picked
}

func isMember(m *api.Member) bool { return m != nil }
func isVoter(m *api.Member) bool  { return m != nil && m.Role != api.RoleLearner }
func notVoter(m *api.Member) bool { return !isVoter(m) }

// describeConfiguration lists the voters and learners.
func describeConfiguration(c api.Configuration) string {
	text := "voters " + numberList(c.Voters)
	if len(c.OldVoters) > 0 {
		text = fmt.Sprintf("voters change from %s to %s", numberList(c.OldVoters), numberList(c.Voters))
	}
	if len(c.Learners) > 0 {
		text += ", learners " + numberList(c.Learners)
	}
	return text
}

// numberList writes ids as "1, 2, 3".
func numberList(ids []uint64) string {
	if len(ids) == 0 {
		return "none"
	}
	words := make([]string, len(ids))
	for i, id := range ids {
		words[i] = strconv.FormatUint(id, 10)
	}
	return strings.Join(words, ", ")
}

// printChange prints the configuration after a change.
func (f *clientFlags) printChange(out io.Writer, now *api.MembersResponse) error {
	if f.format != formatSimple {
		return f.printMembers(out, now)
	}
	_, err := fmt.Fprintf(out, "OK: %s\n", describeConfiguration(now.Configuration))
	return err
}
