# shellcheck shell=sh
# Runs commands on the servers' machines. The caller sets $deploy to the folder of the scripts.

remote_functions=$(cat "$deploy"/remote/*.sh)

# as_root ADDRESS COMMAND gives up on a machine after about 40 seconds of silence.
as_root() {
	ssh -o ConnectTimeout=10 -o ServerAliveInterval=10 "root@$1" "$2"
}

# on ADDRESS COMMANDS runs commands on a machine. They can use $ADDRESS, and the functions in the folder "remote".
# The lock makes them wait for an interrupted run, which can still be working there.
on() {
	printf '%s\n' "ADDRESS=$1" "$remote_functions" "$2" | as_root "$1" 'flock /var/lib sh -eu'
}
