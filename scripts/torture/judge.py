"""Judges the history of a torture run, and knows nothing of Holdfast's code.

    python3 judge.py HISTORY

acts.py says what a history contains, and rules.py and guesses.py what each person may be told. This file judges the run
as a whole.
"""
import collections
import datetime
import sys

sys.dont_write_bytecode = True
import rules
from acts import read

NODES = 5
FAULTS = [
    *("kill", "freeze", "power cut", "rolling restart", "other release", "lost node", "wrong clock", "all clocks ahead"),
    *("old store", "lost store", "damaged store", "old token", "damaged token", "empty token"),
    *("sudden replacement", "planned replacement"),
    *("unreadable store", "unreadable token", "token fault", "full disk", "database away"),
    *("silent token", "module crash"),
    *("partition", "one-way link", "delay", "loss", "lost answers", "account service away", "event service away", "witness away"),
]

# What a good run has, besides faults.
OUTCOMES = [
    *("deposit: deposited", "recover: opened", "recover: wrong", "recover: locked", "recover: waiting"),
    *("object: cancelled", "remove: deposited", "open passkey: opened", "open code: opened", "move: opened"),
    *("thief's recover: waiting", "thief's recover: last-guess", "thief's guess code: wrong"),
    *("thief's deposit: waiting", "thief's deposit: deposited", "thief's remove: deposited"),
]


def nodes_unwell(others):
    """Every node starts, and is well in the end. Only one whose token was put back votes no more."""
    for node, why in dict.fromkeys((line["node"], line["why"]) for line in others["dead"]):
        yield f"node {node} ended by itself: {why}"
    for line in others["accepted"]:
        yield f"node {line['node']} started with {line['what']}"
    forgot = {f"node-{line['nodes']}" for line in others["fault"] if line["kind"] == "old token"}
    for line in others["node"]:
        if not line["ready"] and not (line["name"] in forgot and line.get("membership") == "quarantined"):
            yield f"{line['name']} is not well again: {line}"


def not_whole(others):
    """In a run with spares, every token is replaced. In the end each key has all shares, and each site a current spare."""
    if others["spares"] and not others["shares"]:
        yield "nobody counted the shares in the end"
    for line in others["shares"]:
        if line["replaced"] < NODES:
            yield f"only {line['replaced']} tokens were replaced"
        if line["incomplete"] > 0:
            yield f"{line['incomplete']} keys lack a share after the replacements"
        if line["current"] < NODES:
            yield f"only {line['current']} sites have a current spare"


def keys_go_stale(refreshes, final):
    """Once everything has healed, the operator gets the cosignatures without which nobody registers."""
    for line in refreshes:
        if line["at"] >= final and not line["done"]:
            yield f"the fleet's keys cannot be refreshed: {line['why']}"


def broken_spans(others):
    """Returns from when to when each fault lasted that took effect and was healed later."""
    healed = [line for line in others["healed"] if line.get("happened", True)]
    return [(max(one["at"] for one in others["fault"] if one["kind"] == line["kind"] and one["at"] <= line["at"]), line["at"]) for line in healed]


def proves_nothing(acts, others, faults, final):
    """A run that ended early, or in which nobody looked, must not pass for a good one."""
    if not acts:
        yield "nobody did anything"
    spans = broken_spans(others)
    # Moves go to a fleet that gets no faults.
    meanwhile = {act.outcome for act in acts if act.act != "move" and act.end < final and any(begin <= act.end <= end for begin, end in spans)}
    if not others["fault"]:
        yield "nobody broke anything"
    elif not {"opened", "deposited"} <= meanwhile:
        yield "nobody deposited a key, or nobody got one back, while things were broken"
    wrong = [act for act in acts if act.act == "recover" and act.outcome == "wrong"]
    if len(wrong) > rules.GUESSES and not any(act.told["sure"] for act in wrong):
        yield "nobody was sure of a wrong guess, so none could be counted"
    for line in others["planned"]:
        if line["kind"] not in faults:
            yield f"a long run lacks a kind of fault: {line['kind']}"
    if not others["node"]:
        yield "nobody looked how the nodes are in the end"
    if not any(line["at"] >= final for line in others["refresh"]):
        yield "nobody refreshed the fleet's keys in the end"


def judge(lines):
    """Returns what is wrong, and what happened how often."""
    acts, others, final = read(lines)
    faults = collections.Counter(line["kind"] for line in others["fault"])
    faults -= collections.Counter(line["kind"] for line in others["healed"] if not line.get("happened", True))
    wrong = [*proves_nothing(acts, others, faults, final), *nodes_unwell(others), *not_whole(others), *keys_go_stale(others["refresh"], final)]
    for person in sorted({act.person for act in acts}):
        own = collections.defaultdict(list, {kind: [one for one in others[kind] if one.get("person") == person] for kind in others})
        wrong += [f"{person}: {finding}" for finding in rules.findings([act for act in acts if act.person == person], own, final)]
    outcomes = [f"{act.name}: {act.outcome}" for act in acts]
    refreshes = [f"refresh: {'done' if line['done'] else 'error'}" for line in others["refresh"]]
    return wrong, collections.Counter(outcomes + refreshes), faults


def main():
    with open(sys.argv[1], encoding="utf-8") as file:
        wrong, outcomes, faults = judge(file)
    for what, counts in (("What people did", outcomes), ("What was broken", faults)):
        print(f"{what}:")
        for name, count in sorted(counts.items()):
            print(f"  {count:6} {name}")
    for kind in FAULTS:
        if kind not in faults:
            print(f"This run says nothing about: {kind}")
    for outcome in OUTCOMES:
        if outcome not in outcomes:
            print(f"Nobody was told: {outcome}")
    for finding in wrong:
        print(f"WRONG: {finding}")
    print(f"{datetime.date.today()}: {sum(outcomes.values())} acts, {sum(faults.values())} faults, {len(wrong)} wrong")
    sys.exit(1 if wrong else 0)


if __name__ == "__main__":
    main()
