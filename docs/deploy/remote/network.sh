# shellcheck shell=sh
# What a machine knows about addresses.

# own_ip prints the IP address at which a server listens if it is given this machine's address.
own_ip() {
	{ getent ahostsv4 "$ADDRESS" || getent ahosts "$ADDRESS"; } | awk 'NR == 1 { print $1 }'
}

# missing_interface IP prints the IP address if no interface has it. It prints nothing if it cannot list the interfaces.
missing_interface() {
	interfaces=$(ip -o address 2>/dev/null || hostname -I 2>/dev/null) || return 0
	if ! echo "$interfaces" | grep -qwF "$1"; then
		echo "$1"
	fi
}

# first_unresolved PEER… prints the first of the other machines whose name does not resolve here.
first_unresolved() {
	for peer; do
		if [ "$peer" != "$ADDRESS" ] && ! getent ahosts "$peer" >/dev/null; then
			echo "$peer"
			return
		fi
	done
}
