# The steps that replace, move and restore share. They run in the folder that has ./raftkv, ./raftkv-linux and certs/.
#
# While a script is setting up a server, the file /etc/raftkv/unfinished on that machine holds the server's ID
# and the job. That is how a second run recognises the work of the first.

export RAFTKV_CERTS=certs

# A script keeps $state up to date, and prints it if a command fails or you press Ctrl-C.
state="This run has not changed the cluster." command="$0 $*"
trap '[ $? = 0 ] || printf "%s\n" "$0: stopped. $state" "When you have dealt with the cause, run this again: $command" >&2' EXIT
trap 'exit 130' HUP INT TERM

# refuse REASON ends a script that would not get any further if you ran it again.
refuse() {
	trap - EXIT
	printf '%s\n' "$0: $*" "$state" >&2
	exit 1
}

for file in raftkv raftkv-linux certs/ca.crt certs/ca.key certs/client.pem; do
	[ -r $file ] || refuse "cannot read $file; see \"Start\" in docs/deploy/README.md."
done
command -v jq >/dev/null || refuse "jq is not installed."

# on ADDRESS COMMANDS runs commands on a machine, once those of an interrupted run have ended there.
on() { printf '%s\n' "$2" | ssh -o ConnectTimeout=10 "root@$1" flock /var/lib sh -eu; }

# read_members asks the leader for the members, and points later commands at the voters that respond.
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
members() { printf '%s' "${members:-[]}" | jq -r "$1"; }

# member_at ADDRESS [CONDITION] prints the ID of the member at that address, if there is one that meets the condition.
member_at() { members ".[] | select(.address == \"$1\" and (${2:-true})).ID"; }

# look_at ADDRESS reads which server's data a machine holds, and what our scripts have noted there.
look_at() {
	seen=$(on "$1" 'cat /var/lib/raftkv/identity /etc/raftkv/unfinished /etc/raftkv/restores 2>/dev/null || true
		ls /var/lib/raftkv/ 2>/dev/null | sed "/^lost+found$/d; s/^/file /"
		if findmnt --fstab /var/lib/raftkv >/dev/null && ! mountpoint -q /var/lib/raftkv; then echo disk unmounted; fi') || return
	its_cluster=$(seen 'cluster \([0-9a-f]*\) .*') its_server=$(seen 'server \([0-9]*\)')
}
seen() { printf '%s\n' "$seen" | sed -n "s/^$1\$/\\1/p"; }

# check_disk ADDRESS: if we wrote to an empty mount point, the disk would hide those files later.
check_disk() {
	[ -z "$(seen 'disk \(unmounted\)')" ] || refuse "the disk that /etc/fstab lists for /var/lib/raftkv is not mounted on $1."
}

# is_ours ADDRESS succeeds unless the machine's data belongs to another cluster, or to a member with another address.
is_ours() {
	[ -z "$its_cluster" ] || [ "$its_cluster" = "$cluster" ] &&
		[ -z "$(members ".[] | select(.ID == ${its_server:-0} and .address != \"$1\")")" ]
}

# unfinished JOB prints the ID that an earlier run of this job has chosen for the machine.
unfinished() { seen "unfinished \([0-9]*\) $1"; }

# new_id ADDRESS JOB sets $id to an ID that no server has had, and creates its certificate.
new_id() {
	id=$({ members '.[].ID' && echo "${highest:-0}" && ls certs | sed -n 's/^server-\([0-9]*\)\.pem$/\1/p'; } | sort -n | tail -n 1)
	id=$((id + 1))
	./raftkv cert server "$id" "$1"
	on "$1" "mkdir -p /etc/raftkv; echo unfinished $id $2 >/etc/raftkv/unfinished"
}

# prepare ADDRESS checks a machine for a server that is to join the cluster, and sets $id. It stops nothing.
prepare() {
	look_at "$1"
	check_disk "$1"
	is_ours "$1" || refuse "$1 holds the data of server $its_server of cluster $its_cluster. Our cluster is $cluster, and its" \
		"members are at $(members 'map(.address) | join(", ")'). If that server is not needed, run docs/deploy/retire $1 first."
	docs/deploy/retire --check "$1"
	id=$(unfinished "join $cluster")
	if [ -z "$id" ] || [ "$id" = "$(member_at "$1" .votes)" ]; then new_id "$1" "join $cluster"; fi
}

# start ADDRESS starts server $id on the prepared machine, where it waits to be added. Two members cannot share an
# address, so any other member there has to leave first. The leader refuses that if the rest would have no majority.
start() {
	other=$(member_at "$1" ".ID != $id")
	if [ -n "$other" ]; then ./raftkv member remove "$other" --timeout 1m; fi
	if [ "$its_server" != "$id" ]; then docs/deploy/retire "$1"; fi
	docs/deploy/install "$id" "$1" --join "$voters"
	await "$1"
}

# await ADDRESS waits until the server on a machine answers.
await() {
	tries=60
	until ./raftkv status --endpoints "$1:8080" --timeout 3s >/dev/null 2>&1; do
		tries=$((tries - 1))
		[ $tries -gt 0 ] || { echo "the server at $1 does not answer; read journalctl -u raftkv there" >&2 && return 1; }
		sleep 1
	done
	export RAFTKV_ENDPOINTS="${RAFTKV_ENDPOINTS:+$RAFTKV_ENDPOINTS,}$1:8080"
}

finish() { on "$1" 'rm -f /etc/raftkv/unfinished'; }

# report prints the members and the endpoints that clients need.
report() {
	read_members
	echo "OK: cluster $cluster has $(members 'map("server \(.ID) at \(.address)") | join(", ")')"
	echo "export RAFTKV_ENDPOINTS=$(members 'map(.address + ":8080") | join(",")')"
}

# note_restore ADDRESS "OLD_CLUSTER SKIP NEW_CLUSTER" records a restore in /etc/raftkv/restores.
note_restore() {
	on "$1" "mkdir -p /etc/raftkv; grep -qsx 'restored $2' /etc/raftkv/restores || echo restored $2 >>/etc/raftkv/restores"
}

# versions_skipped CLUSTER AT_LEAST prints how many of that cluster's versions the machine's restores have skipped.
# A restore of a restored cluster skips its versions on top of the earlier ones.
versions_skipped() {
	{ echo "$2" && seen 'restored \([0-9a-f]* [0-9]*\) .*' | awk -v cluster="$1" '
		$1 == cluster "" { sum = $2; found = 1; next }
		found { sum += $2 }
		END { printf "%.0f\n", sum }'; } | sort -n | tail -n 1
}
