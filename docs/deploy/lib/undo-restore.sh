# shellcheck shell=sh
# Undoes an unfinished restore on $machines, whose restored server is on $first. Going back to the old cluster would
# lose any write that a restored cluster has accepted, so an undo is safe only if all of these hold:
#
#   1. This restore is the last one that began on these machines, and it has not finished.
#   2. Its restored server has never run. Only the first machine can prove that, so it must be reachable.
#   3. Each old server can go back; see remote/undo-retire.sh. In particular, if earlier restores have been tried
#      since that server was retired, their servers have never run either.
#
# The undo sees only the machines that it names, so it cannot know about a restore on other machines.

undo_restore() {
	look_at "$first"
	id=$(unfinished 'restore .*')
	check_last_run
	abandon_restored_server

	state="Some of the old servers may still be stopped. No data was deleted."
	abandoned=$(abandoned_clusters "$reachable")
	not_started=''
	for machine in $reachable; do
		bring_back "$machine"
	done
	if [ "$reachable" != "$machines" ]; then
		exit 1 # keep the markers until every machine is back
	fi
	for machine in $machines; do
		on "$machine" forget_job
	done
	report_undo
}

# check_last_run checks condition 1 on the machines that answer, and sets $reachable to those.
check_last_run() {
	reachable=''
	for machine in $machines; do
		look_at "$machine" || continue
		[ "$(last_run)" = "$id $machines" ] || refuse "this is not the last unfinished restore on $machine."
		reachable="${reachable:+$reachable }$machine"
	done
}

# last_run prints the restored server's ID and the machines of the last restore on the machine that we looked at.
last_run() {
	seen run | tail -n 1
}

# abandon_restored_server checks condition 2 twice: first so that we never stop a working server, and again once the
# server is disabled, because systemd may have started it in between.
abandon_restored_server() {
	check_never_ran
	look_at "$first"
	if [ "$its_server" = "$id" ]; then
		on "$first" retire
		state="The restored server is stopped. If it has run, start it with: docs/deploy/retire --undo $first"
		check_never_ran
	fi
}

check_never_ran() {
	used=$(on "$first" "used_directory $id")
	[ -z "$used" ] || refuse "the restored server may have accepted writes. Finish the restore instead."
}

# abandoned_clusters MACHINES prints the restored clusters that these machines know have never run.
abandoned_clusters() {
	for machine in $1; do
		look_at "$machine" || return 1
		seen abandoned | tr '\n' ' '
	done
}

# bring_back ADDRESS starts the server that the restore has stopped there, or else adds the machine to $not_started.
bring_back() {
	on "$1" "forget_restores $abandoned"
	look_at "$1"
	if [ -n "$its_server" ]; then # its data is still in place, or is already back
		on "$1" start_old_server
	elif [ -n "$(seen stopped)" ]; then
		on "$1" retire # clears away what an interrupted run has left
		obstacle=$(on "$1" obstacle_to_return)
		[ -z "$obstacle" ] || refuse "$1: $obstacle."
		on "$1" undo_retire
	else
		if [ "$(seen data)" = present ]; then
			on "$1" retire # likewise, because retire --undo needs an empty directory
		fi
		not_started="$not_started $1"
	fi
}

report_undo() {
	if [ -z "$not_started" ]; then
		echo "The restore is undone. Run ./raftkv check to confirm that the old servers are working."
		return
	fi
	echo "The restore is undone, but no server was started on$not_started, because the restore found none in /var/lib/raftkv."
	echo "If a server there keeps its data in another directory, install it again with its old ID and flags."
	for machine in $not_started; do
		on "$machine" offer_undo # for a server that you retired before the restore
	done
}

# offer_undo_restore prints the undo command after a failed restore, unless that command is sure to refuse.
# A resumed restore is undone on the machines with which it began, which are $run_machines.
offer_undo_restore() {
	if ! undo_would_refuse 2>/dev/null; then
		echo "To bring the old servers back instead, run: $0 --undo '$backup' $run_machines"
	fi
}

# undo_would_refuse tests the three conditions without changing anything. An unreachable machine proves nothing.
undo_would_refuse() {
	look_at "$first" || return 1
	if [ -n "$(on "$first" "used_directory $id")" ]; then
		return 0
	fi
	unused=$(abandoned_clusters "$run_machines") || return 1
	for machine in $run_machines; do
		look_at "$machine" || continue
		if [ "$(last_run)" != "$id $run_machines" ]; then
			return 0
		fi
		if was_set_aside && [ -n "$(on "$machine" "obstacle_to_return $unused $cluster")" ]; then
			return 0
		fi
	done
	return 1
}

# was_set_aside succeeds if a restore has retired the old server of the machine that we looked at, and it is not back.
was_set_aside() {
	[ -n "$(seen stopped)" ] || return 1
	[ -z "$its_server" ] || [ "$its_server" = "$id" ]
}
