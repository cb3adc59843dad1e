"""Raft in Python, as a program for `raftlab test`. README.md describes the lines of JSON.

With the argument --broken a leader commits entries that no other server has.
"""
import json, sys

me, peers = 0, []
term, voted_for, log = 0, 0, []  # what must survive a crash; log[0] is entry 1
state, leader, commit, applied = "follower", 0, 0, 0
votes, next_index, match_index = set(), {}, {}
answer = {}


def send(to, kind, **fields):
    answer["send"].append({"to": to, "message": {"kind": kind, "term": term, **fields}})


def majority(n):
    return n > (len(peers) + 1) // 2


def term_at(index):
    return log[index - 1]["term"] if 0 < index <= len(log) else 0


def log_end():
    return [term_at(len(log)), len(log)]


def follow(new_term, new_leader):
    global term, voted_for, state, leader
    if new_term > term:
        term, voted_for = new_term, 0
    if state == "leader":
        answer["heartbeatTimer"], answer["electionTimer"] = "stop", "restart"
    state, leader = "follower", new_leader


def start_election():
    global term, voted_for, state, leader
    term, voted_for, state, leader = term + 1, me, "candidate", 0
    answer["electionTimer"] = "restart"
    for peer in peers:
        send(peer, "ask", end=log_end())
    votes.clear()
    count_vote(me)


def count_vote(voter):
    global state, leader
    votes.add(voter)
    if state == "candidate" and majority(len(votes)):
        state, leader = "leader", me
        answer["electionTimer"] = "stop"
        for peer in peers:
            next_index[peer], match_index[peer] = len(log) + 1, 0
        append(None)  # a leader commits older entries only with one of its own term


def append(command):
    log.append({"term": term, "command": command})
    send_entries()


def send_entries():
    answer["heartbeatTimer"] = "restart"
    for peer in peers:
        before = next_index[peer] - 1
        send(peer, "append", before=before, before_term=term_at(before), entries=log[before:], commit=commit)
    advance_commit()


def advance_commit():
    global commit
    for n in range(len(log), commit, -1):
        copies = 1 + sum(match_index[p] >= n for p in peers)
        if term_at(n) == term and (majority(copies) or "--broken" in sys.argv):
            commit = n
            return


def receive(sender, m):
    global voted_for, commit, log
    if m["term"] > term:
        follow(m["term"], 0)
    if m["kind"] == "ask":
        granted = m["term"] == term and voted_for in (0, sender) and m["end"] >= log_end()
        if granted:
            voted_for, answer["electionTimer"] = sender, "restart"
        send(sender, "vote", granted=granted, asked=m["term"])
    elif m["kind"] == "vote":
        if m["granted"] and m["asked"] == term and state == "candidate":
            count_vote(sender)
    elif m["kind"] == "append":
        before, ok = m["before"], False
        if m["term"] == term:
            follow(term, sender)
            answer["electionTimer"] = "restart"
            ok = before <= len(log) and term_at(before) == m["before_term"]
        if ok:
            for i, entry in enumerate(m["entries"], before + 1):
                if term_at(i) != entry["term"]:
                    log = log[:i - 1] + [entry]
            commit = max(commit, min(m["commit"], before + len(m["entries"])))
        send(sender, "appended", ok=ok, asked=m["term"], before=before, match=before + len(m["entries"]))
    elif m["kind"] == "appended" and state == "leader" and m["asked"] == term:
        if m["ok"]:
            match_index[sender] = max(match_index[sender], m["match"])
            next_index[sender] = match_index[sender] + 1
            advance_commit()
        elif m["before"] == next_index[sender] - 1 > match_index[sender]:
            next_index[sender] -= 1


saved = None
for line in sys.stdin:
    event = json.loads(line)
    answer = {"send": []}
    match event["event"]:
        case "start":
            me, peers = event["id"], event.get("peers", [])
            saved = event.get("disk")
            if saved:
                term, voted_for, log = saved
                log = list(log)  # a copy, or the comparison below would miss a change that is made in place
            answer["electionTimer"] = "restart"
        case "electionTimeout":
            start_election()
        case "heartbeatTimeout":
            send_entries()
        case "message":
            receive(event["from"], event["message"])
        case "submit" if state == "leader":
            append(event["command"])
            answer["index"], answer["term"] = len(log), term
    if [term, voted_for, log] != saved:
        saved = [term, voted_for, list(log)]
        answer["save"] = saved
    answer["apply"] = [{"index": i + 1, **log[i]} for i in range(applied, commit)]
    applied = commit
    answer["status"] = {"state": state, "term": term, "votedFor": voted_for, "leader": leader, "commitIndex": commit}
    answer["log"] = log
    print(json.dumps(answer), flush=True)
