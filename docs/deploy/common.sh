# The steps that replace, move and restore share. They run in the folder that has ./raftkv, ./raftkv-linux and certs/.
#
# While a script is setting up a server, the file /etc/raftkv/unfinished on that machine holds the server's ID
# and the job. That is how a second run recognises the work of the first.

export RAFTKV_CERTS=certs
timeouts='-o ConnectTimeout=10 -o ServerAliveInterval=10' verdict=OK

# A script keeps $state up to date, and prints it, with any way back, if a command fails or you press Ctrl-C.
state="This run has not changed the cluster." command="$0 $*"
way_back() { :; }
trap '[ $? = 0 ] || { printf "%s\n" "$0: stopped. $state" "When you have dealt with the cause, run this again: $command"; way_back; } >&2' EXIT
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
on() { printf '%s\n' "$2" | ssh $timeouts "root@$1" flock /var/lib sh -eu; }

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
	seen=$(on "$1" '{ cat /var/lib/raftkv/identity || true; cd /etc/raftkv && cat unfinished restores way-back moved; } 2>/dev/null || true
		ls /var/lib/raftkv/ 2>/dev/null | sed "/^lost+found$/d; s/^/file /"
		if findmnt --fstab /var/lib/raftkv >/dev/null && ! mountpoint -q /var/lib/raftkv; then echo disk unmounted; fi') || return
	its_cluster=$(seen 'cluster \([0-9a-f]*\) .*') its_server=$(seen 'server \([0-9]*\)')
}
seen() { printf '%s\n' "$seen" | sed -n "s/^$1\$/\\1/p"; }

# check_machine ADDRESS PEERS looks at a machine, and checks that a new server could run there. It stops nothing.
check_machine() {
	look_at "$1"
	# If we wrote to an empty mount point, the disk would hide those files later.
	[ -z "$(seen 'disk \(unmounted\)')" ] || refuse "the disk that /etc/fstab lists for /var/lib/raftkv is not mounted on $1."
	docs/deploy/install --check "$1"
	ip=$(on "$1" "{ getent ahostsv4 $1 || getent ahosts $1; } | sed 's/ .*//; q'") # where the server would listen
	case "$1 $ip" in
	"localhost "* | 127.*) return ;; # a deliberately local cluster
	*" " | *" 127."* | *" ::1") refuse "$1 resolves its own name to ${ip:-nothing}, which the others cannot reach. Use its IP address." ;;
	esac
	problem=$(on "$1" "{ ip -o address || hostname -I || echo $ip; } 2>/dev/null | grep -qwF $ip || echo has no interface with $ip
		for peer in $2; do getent ahosts \$peer >/dev/null || echo cannot resolve \$peer; done")
	[ -z "$problem" ] || refuse "$1 $problem. Use addresses at which the machines can reach each other."
}

# is_ours ADDRESS succeeds unless the machine's data belongs to another cluster, or to a member with another address.
is_ours() {
	[ -z "$its_cluster" ] || [ "$its_cluster" = "$cluster" ] &&
		[ -z "$(members ".[] | select(.ID == ${its_server:-0} and .address != \"$1\")")" ]
}

# unfinished JOB prints the ID that an earlier run of this job has chosen for the machine.
unfinished() { seen "unfinished \([0-9]*\) $1"; }

# extra_names ADDRESS prints the other names in that machine's certificate or, if that is lost, in our newest one for it.
extra_names() {
	command -v openssl >/dev/null || { echo "warning: without openssl, the new certificate keeps no extra names" >&2 && return; }
	{
		for file in $(ls certs/server-*.pem 2>/dev/null | sort -t - -k 2n); do names <"$file" | grep -F " $1," || true; done
		on "$1" 'cd /etc/raftkv; sed /BEGIN.*KEY/,/END/d server-$(sed -n s/^ID=//p raftkv.conf).pem' 2>/dev/null | names
	} | tail -n 1 | tr -d ' ' | tr , '\n' | grep -vx -e "$1" -e 'server-[0-9]*\.raftkv'
}
names() { openssl x509 -noout -text 2>/dev/null | grep DNS: | sed 's/DNS://g; s/IP Address://g; s/$/,/'; }

# new_id ADDRESS JOB [OLD_ADDRESS] sets $id to an ID that no server has had, and creates its certificate.
new_id() {
	id=$({ members '.[].ID' && echo "${highest:-0}" && ls certs | sed -n 's/^server-\([0-9]*\)\.pem$/\1/p'; } | sort -n | tail -n 1)
	id=$((id + 1))
	{ echo "$id" "$1" && extra_names "${3:-$1}"; } | xargs ./raftkv cert server
	on "$1" "echo unfinished $id $2 >/etc/raftkv/unfinished"
}

# prepare ADDRESS [OLD_ADDRESS] checks a machine for a server that is to join the cluster, and sets $id. It stops nothing.
prepare() {
	check_machine "$1" "$(members 'map(select(.responds).address) | join(" ")')"
	is_ours "$1" || refuse "$1 holds the data of server $its_server of cluster $its_cluster. Our cluster is $cluster, and its" \
		"members are at $(members 'map(.address) | join(", ")'). If that server is not needed, run docs/deploy/retire $1 first."
	docs/deploy/retire --check "$1"
	id=$(unfinished "join $cluster")
	if [ -z "$id" ] || [ "$id" = "$(member_at "$1" .votes)" ]; then new_id "$1" "join $cluster" "${2:-}"; fi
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
		[ $((tries -= 1)) -gt 0 ] || { echo "the server at $1 does not answer; read journalctl -u raftkv there" >&2 && return 1; }
		sleep 1
	done
	export RAFTKV_ENDPOINTS="${RAFTKV_ENDPOINTS:+$RAFTKV_ENDPOINTS,}$1:8080"
}

# finish ADDRESS ends a job on a machine. After that, the job can be neither resumed nor undone.
finish() { on "$1" 'rm -f /etc/raftkv/unfinished /etc/raftkv/way-back /var/lib/raftkv-retired /var/lib/raftkv-backup.snap'; }

# report prints the members and the endpoints that clients need.
report() {
	read_members
	for address in $(members '.[] | select(.votes | not).address'); do # a learner can also be deliberate
		if [ -n "$(member_at "$address" .responds)" ] && { ! look_at "$address" || [ -z "$(unfinished '.*')" ]; }; then continue; fi
		verdict=Unfinished && echo "$address is still a learner. Finish adding it, or run: ./raftkv member remove $(member_at "$address")"
	done
	echo "$verdict: cluster $cluster has $(members 'map("server \(.ID) at \(.address)") | join(", ")')"
	echo "export RAFTKV_ENDPOINTS=$(members 'map(.address + ":8080") | join(",")')"
}

# versions_skipped CLUSTER AT_LEAST prints how many of that cluster's versions the machine's restores have skipped.
# A restore of a restored cluster skips its versions on top of the earlier ones.
versions_skipped() {
	{ echo "$2" && seen 'restored \([0-9a-f]* [0-9]*\) .*' | awk -v cluster="$1" '
		$1 == cluster "" { sum = $2; found = 1; next }
		found { sum += $2 }
		END { printf "%.0f\n", sum }'; } | sort -n | tail -n 1
}
