# shellcheck shell=sh
# Reads and reports the running cluster's members.

members='[]'

# read_members asks the leader for the members, and sets $cluster to the cluster's ID. It sets $voters to the
# endpoints of the voters that respond, and points later commands at them.
read_members() {
	members=$(./raftkv member list -w json --timeout 30s)
	members=$(printf '%s' "$members" | jq -c '.Leader as $leader | select(.Unconfirmed | not) | .Members | map(. + {
		address: (.Raft | rtrimstr(":9080")),
		votes: (.Role != "learner"),
		responds: (.ID == $leader or (.Connected and (.Silent | not)))})')
	[ -n "$members" ] || refuse "no majority of the voters is running; see \"No leader\" in docs/runbook.md."
	voters=$(members 'map(select(.votes and .responds).address + ":8080") | join(",")')
	export RAFTKV_ENDPOINTS="$voters"
	cluster=$(./raftkv status -w json --timeout 3s 2>/dev/null | jq -r 'first(.Nodes[].Status.Cluster // empty)')
	[ -n "$cluster" ]
}

# members FILTER runs a jq filter on the list of members.
members() {
	printf '%s' "$members" | jq -r "$1"
}

# member_at ADDRESS [CONDITION] prints the ID of the member at that address, if there is one that meets the condition.
member_at() {
	members ".[] | select(.address == \"$1\" and (${2:-true})).ID"
}

# is_ours ADDRESS succeeds unless the data on that machine, which we have just looked at, belongs to another cluster
# or to a member with another address.
is_ours() {
	if [ -n "$its_cluster" ] && [ "$its_cluster" != "$cluster" ]; then
		return 1
	fi
	[ -z "$(members ".[] | select(.ID == ${its_server:-0} and .address != \"$1\")")" ]
}

# report VERDICT prints the members and the endpoints that clients need.
report() {
	verdict=$1
	read_members
	for learner in $(members '.[] | select(.votes | not).address'); do
		if is_left_over "$learner"; then
			verdict=Unfinished
			echo "$learner is still a learner. Finish adding it, or run: ./raftkv member remove $(member_at "$learner")"
		fi
	done
	echo "$verdict: cluster $cluster has $(members 'map("server \(.ID) at \(.address)") | join(", ")')"
	echo "export RAFTKV_ENDPOINTS=$(members 'map(.address + ":8080") | join(",")')"
}

# is_left_over ADDRESS succeeds if the learner there is silent or belongs to an unfinished job. Any other is deliberate.
is_left_over() {
	if [ -z "$(member_at "$1" .responds)" ]; then
		return 0
	fi
	look_at "$1" && [ -n "$(unfinished '.*')" ]
}
