# shellcheck shell=sh
# Sets up a new server: its ID, its certificate and its first start.

# The highest ID that a script knows of, apart from those in the member list and in certs/.
highest=0

# prepare ADDRESS [OLD_ADDRESS] checks a machine for a server that is to join the cluster, and sets $id. It stops nothing.
prepare() {
	check_machine "$1" "$(members 'map(select(.responds).address) | join(" ")')"
	if ! is_ours "$1"; then
		refuse "$1 holds the data of server $its_server of cluster $its_cluster. Our cluster is $cluster, and its members" \
			"are at $(members 'map(.address) | join(", ")'). If that server is not needed, run docs/deploy/retire $1 first."
	fi
	on "$1" check_room
	id=$(unfinished "join $cluster")
	if [ "$id" = "$(member_at "$1" .votes)" ]; then
		id='' # that server did become a voter, so its replacement needs a new ID
	fi
	check_other_directory "$1" server "$id"
	if [ -z "$id" ]; then
		new_id "$1" "join $cluster" "${2:-}"
	fi
}

# start ADDRESS starts server $id on the prepared machine, where it waits to be added. Two members cannot share an
# address, so any other member there has to leave first. The leader refuses that if the rest would have no majority.
start() {
	other=$(member_at "$1" ".ID != $id")
	if [ -n "$other" ]; then
		./raftkv member remove "$other" --timeout 1m
	fi
	if [ "$its_server" != "$id" ]; then
		on "$1" retire
	fi
	docs/deploy/install "$id" "$1" --join "$voters"
	await "$1"
}

# await ADDRESS waits until the server on a machine answers, and adds it to the endpoints.
await() {
	tries=60
	until ./raftkv status --endpoints "$1:8080" --timeout 3s >/dev/null 2>&1; do
		tries=$((tries - 1))
		if [ $tries = 0 ]; then
			echo "the server at $1 does not answer; read journalctl -u raftkv there" >&2
			return 1
		fi
		sleep 1
	done
	export RAFTKV_ENDPOINTS="${RAFTKV_ENDPOINTS:+$RAFTKV_ENDPOINTS,}$1:8080"
}

# new_id ADDRESS JOB [OLD_ADDRESS] sets $id to an ID that no server has had, and creates its certificate.
new_id() {
	id=$(largest "$highest" "$(members '.[].ID')" "$(certified_ids)")
	id=$((id + 1))
	echo "$id $1 $(extra_names "${3:-$1}")" | xargs ./raftkv cert server
	on "$1" "mark_unfinished $id $2"
}

# largest NUMBER… ignores empty arguments.
largest() {
	printf '%s\n' "$@" | sort -n | tail -n 1
}

# certified_ids prints the IDs that have a certificate in certs/, in ascending order.
certified_ids() {
	printf '%s\n' certs/* | sed -n 's,^certs/server-\([0-9]*\)\.pem$,\1,p' | sort -n
}

# extra_names ADDRESS prints the other names in that machine's certificate or, if that is lost, in our newest one for it.
extra_names() {
	if ! command -v openssl >/dev/null; then
		echo "warning: without openssl, the new certificate keeps no extra names" >&2
		return
	fi
	names=$(on "$1" certificate 2>/dev/null | names_in_certificate)
	if [ -z "$names" ]; then
		for certified in $(certified_ids); do
			candidates=$(names_in_certificate <"certs/server-$certified.pem") || continue
			if echo "$candidates" | grep -qxF "$1"; then
				names=$candidates
			fi
		done
	fi
	echo "$names" | grep -vx -e "$1" -e 'server-[0-9]*\.raftkv'
}

# names_in_certificate reads a certificate, and prints its host names and IP addresses, one to a line.
names_in_certificate() {
	openssl x509 -noout -text 2>/dev/null | grep DNS: | sed -E 's/DNS:|IP Address:| //g' | tr , '\n'
}
