"""Judges the history of a torture run, and knows nothing of Holdfast's code.

    python3 judge.py HISTORY

A history has one JSON object in each line. `at` is in milliseconds.

    begin   person, device, act, passcode     somebody begins to do something, with a number
    end     outcome, and what came with it    the same number: what the device was told
    fault   kind, nodes                       something was broken on purpose
    healed  kind, nodes, happened             that has ended; it may not have taken effect
    dead    node, why                         a node ended by itself
    accepted node, what                       a node started with what it must refuse
    node    name, ready, standing, why        how a node is when everything had time to heal
    refresh done, why                         the operator had the fleet's keys cosigned anew
    told    person, way, event, generation, attempt
                                              a node told the account service of an event
    final                                     everything has healed; what follows must work

Acts: deposit (a key under a passcode), recover (one guess), remove, finish (what was interrupted), object (to what a
thief announced), add passkey, open passkey, move (the key to a newer fleet, and open it there). Devices whose name ends with "thief" have the person's login, and no key.
"""
import collections
import datetime
import json
import sys

GUESSES = 10
# An operation waits for nodes for 45 seconds at most (docs/design.md), and no act takes more than three.
ACT_MS = 3 * 45_000
DID_NOTHING = {"refused", "waiting", "superseded", "nothing"}
# A recovery that ends so was not answered.
NO_GUESS = {"last-guess", "locked", "nothing", "waiting"}
UNSETTLED = {"unfinished", "error", "unheard"}
FAULTS = [
    *("kill", "freeze", "power cut", "rolling restart", "other release", "lost node", "wrong clock"),
    *("old store", "lost store", "damaged store", "old token", "damaged token", "unreadable store", "unreadable token"),
    *("token fault", "full disk", "database away"),
    *("partition", "one-way link", "delay", "loss", "lost answers", "account service away", "event service away", "witness away"),
]

# What a good run has, besides faults.
OUTCOMES = [
    *("deposit: deposited", "deposit: waiting", "recover: opened", "recover: wrong", "recover: locked"),
    *("object: cancelled", "remove: deposited", "open passkey: opened", "move: opened"),
]


class Act:
    """Something that a device did. `end` is infinite if it never heard the outcome."""

    def __init__(self, line):
        self.begin, self.end, self.told = line["at"], float("inf"), {}
        self.person, self.device, self.act, self.passcode = (line.get(name) for name in ("person", "device", "act", "passcode"))
        # Whether somebody ever chose this passcode. Others give no guesses back.
        self.may_open = False
        # Until then this may still take effect, because the device finishes later what was interrupted.
        self.until = float("inf")

    @property
    def outcome(self):
        return self.told.get("outcome", "unheard")

    @property
    def is_settled(self):
        return self.outcome not in UNSETTLED and self.told.get("confirmed", True)

    @property
    def is_thiefs(self):
        return self.device.endswith("thief")

    @property
    def writes(self):
        return self.act in ("deposit", "remove", "finish")

    @property
    def may_write(self):
        """Whether this may have put another registration in force. What thieves write is judged by `thief_wins`."""
        return self.writes and not self.is_thiefs and self.outcome not in DID_NOTHING

    @property
    def may_refill(self):
        """Whether this may have given all guesses back."""
        return self.may_write or (self.act == "recover" and self.may_open and (self.outcome == "opened" or self.outcome in UNSETTLED))

    def __str__(self):
        return f"at {self.begin / 1000:.1f} s, {self.device} of {self.person}: {self.act} {self.passcode or ''}: {self.told}"


def read(lines):
    """Returns the acts, the other lines by kind, and the time when everything had healed."""
    acts, others, final = {}, collections.defaultdict(list), float("inf")
    for line in map(json.loads, lines):
        if line["line"] == "begin":
            acts[line["number"]] = Act(line)
        elif line["line"] == "end":
            act = acts[line["number"]]
            act.end, act.told = line["at"], {name: line[name] for name in line if name not in ("line", "at", "number")}
        elif line["line"] == "final":
            final = line["at"]
        else:
            others[line["line"]].append(line)
    acts = sorted(acts.values(), key=lambda act: act.begin)
    chosen = {(act.person, act.passcode) for act in acts if act.act == "deposit"}
    for act in acts:
        act.may_open = (act.person, act.passcode) in chosen
        later = [one for one in acts if (one.person, one.device) == (act.person, act.device) and one.begin > act.end and one.is_settled]
        ending = [one.end for one in later if one.writes or not act.writes]
        act.until = act.end if act.is_settled else min(ending, default=float("inf"))
    return acts, others, final


def too_many_guesses(acts):
    """Between two moments at which guesses may have been given back, at most ten are answered."""
    refills = [act for act in acts if act.may_refill]
    # A device that is not sure repeats the same guess.
    wrong = [act for act in acts if act.act == "recover" and act.outcome == "wrong" and act.told["sure"]]
    for begin in [0] + [act.until for act in refills]:
        end = min((act.begin for act in refills if act.until > begin), default=float("inf"))
        answered = [act for act in wrong if act.begin >= begin and act.end <= end]
        if len(answered) > GUESSES:
            yield f"{len(answered)} wrong guesses were answered in a row, the last one {answered[-1]}"
    # An act that stays unsettled leaves no such moment. But it gives the guesses back only once.
    for i, first in enumerate(wrong):
        for count, last in enumerate(wrong[i:], 1):
            end = max(act.end for act in wrong[i : i + count])
            between = sum(act.begin <= end and act.until >= first.begin for act in refills)
            if between > 0 and count > GUESSES * (1 + between):
                yield f"{count} wrong guesses were answered around {between} refills, the last one {last}"
                return
            if between > 3:
                break
    for opened in (act for act in acts if act.act == "recover" and act.outcome == "opened"):
        begin = max((act.until for act in refills if act is not opened and act.begin < opened.end), default=0)
        before = [act for act in wrong if begin <= act.begin and act.end <= opened.begin]
        if len(before) >= GUESSES:
            yield f"a guess was answered after {len(before)} wrong ones: {opened}"


def false_outcomes(acts):
    """Nobody is told what is not so."""
    for act in acts:
        if act.outcome == "opened" and not act.told["right"]:
            yield f"another key came out: {act}"
        if act.told.get("code") in ("alarm", "unknown"):
            yield f"a device met what must be impossible: {act}"
        if act.act == "move":
            if act.outcome in ("wrong", "locked", "nothing"):
                yield f"a key that was moved does not open: {act}"
            continue
        if act.act == "recover" and act.outcome == "opened" and not any(one.passcode == act.passcode and one.act == "deposit" for one in acts if one.begin < act.end):
            yield f"a passcode opened that nobody set: {act}"
        elif act.act == "recover" and act.outcome == "opened" and standing(acts, act) not in (None, act.passcode):
            yield f"a passcode opened that was replaced: {act}"
        elif act.act == "recover" and act.outcome == "opened" and any(one.told["generation"] > act.told["generation"] for one in acknowledged(acts, act)):
            yield f"a registration opened that was replaced or removed: {act}"
        if act.outcome == "wrong" and act.told["sure"] and standing(acts, act) == act.passcode:
            yield f"the right passcode was called wrong: {act}"
        if act.outcome == "nothing" and act.act == "recover" and (standing(acts, act) is not None or never_removed(acts, act)):
            yield f"an acknowledged deposit was not there: {act}"
        if act.act == "open passkey" and (act.outcome == "another-value" or (act.outcome == "nothing" and has_passkey(acts, act))):
            yield f"a passkey opens nothing: {act}"
        if act.outcome in ("locked", "last-guess") and possible_guesses(acts, act) < GUESSES:
            yield f"{act.outcome} after {possible_guesses(acts, act)} guesses: {act}"


def has_passkey(acts, during):
    return any(act.act == "add passkey" and act.outcome == "deposited" and act.end < during.begin for act in acts)


def acknowledged(acts, during):
    """What the owner was told is in force, before an act began."""
    return [act for act in acts if act.writes and not act.is_thiefs and act.outcome == "deposited" and act.end < during.begin]


def never_removed(acts, during):
    """Whether some key must be there, even if nobody knows under which passcode."""
    return acknowledged(acts, during) and not any(act.act == "remove" and not act.is_thiefs and act.begin < during.end for act in acts)


def standing(acts, during):
    """The passcode that was certainly in force during an act, or None if that is not certain."""
    done = acknowledged(acts, during)
    latest = max(done, key=lambda act: act.told["generation"], default=None)
    if latest is None or "passcode" not in latest.told:
        return None
    others = [act for act in acts if act.may_write and act not in [*done, during] and act.begin < during.end and act.until >= during.begin]
    return None if others else latest.told["passcode"]


def possible_guesses(acts, lock):
    """How many guesses can have been counted since the last refill that is certain."""
    refills = [act for act in acts if act.may_refill and act.end < lock.begin and act.is_settled]
    # Who finishes an earlier deposit gives nothing back: its registration may have been in force, and guessed at, before.
    since = max((act.begin for act in refills if act.told.get("passcode", act.passcode) == act.passcode), default=0)
    tries = [act for act in acts if act.act == "recover" and act is not lock and act.end >= since and act.begin < lock.end]
    # Guesses at the same time may split the votes on a number, which is then used up.
    together = [any(one is not act and one.begin < act.end and act.begin < one.end for one in [*tries, lock]) for act in tries]
    guesses = sum(1 + split for act, split in zip(tries, together) if act.outcome not in NO_GUESS)
    # Only the first ones that were told of no guesses left can have used the last number.
    return guesses + any(act.outcome in NO_GUESS and split for act, split in zip(tries, together))


def locked_and_opened(acts):
    """What is locked for good never opens again, until another registration is in force."""
    for lock in (act for act in acts if act.outcome == "locked"):
        replaced = min((act.begin for act in acts if act.may_write and act.until > lock.begin), default=float("inf"))
        for act in acts:
            if act.act == "recover" and act.outcome == "opened" and lock.end < act.begin and act.end < replaced:
                yield f"opened after it was locked: {act}"


def two_in_one_generation(acts):
    """A generation has one registration."""
    found = {}
    for act in acts:
        if act.writes and act.outcome == "deposited":
            generation, passcode = act.told["generation"], act.told.get("passcode")
            if found.setdefault(generation, passcode) != passcode:
                yield f"generation {generation} stands twice: under {found[generation]}, and {act}"


def thief_wins(acts):
    """A login alone puts nothing in force while the owner has an account."""
    owned = min((act.end for act in acts if not act.is_thiefs and act.writes and act.outcome == "deposited"), default=float("inf"))
    removed = min((act.begin for act in acts if not act.is_thiefs and act.act == "remove"), default=float("inf"))
    for act in acts:
        if act.is_thiefs and act.writes and act.outcome == "deposited" and owned < act.begin and act.end < removed:
            yield f"a thief with the login replaced the key: {act}"


def lost_for_good(acts, final):
    """Once everything has healed, the owner gets in, unless the guesses are used up or the key was removed, and deposits."""
    tries = [act for act in acts if act.begin >= final and act.act == "recover"]
    # Votes on the last guess may be split, so that no quorum states the lock
    # (docs/design.md, "When only one member states a lock").
    if not any(act.outcome in ("opened", "locked", "last-guess", "nothing") for act in tries):
        yield f"the owner does not get in any more; the last try was {tries[-1] if tries else 'never made'}"
    if tries and has_passkey(acts, tries[0]) and not any(act.act == "open passkey" and act.outcome == "opened" and act.begin >= final for act in acts):
        yield "the passkey opens nothing any more"
    if not any(act.act == "deposit" and act.outcome == "deposited" and act.begin >= final for act in acts):
        yield "the owner cannot set a passcode any more"


def owners_delayed(acts):
    """Whoever has the backup key waits for nobody, and hears in time how each act ended."""
    for act in acts:
        if not act.is_thiefs and act.outcome == "waiting":
            yield f"the owner had to wait: {act}"
        if not act.is_thiefs and act.told and act.end - act.begin > ACT_MS:
            yield f"the owner heard nothing for {(act.end - act.begin) // 1000} s: {act}"


def never_told(acts, told):
    """The account service hears of each registration in force, of each guess, of announcements, locks and objections."""
    for outcome, event in (("waiting", "announced"), ("cancelled", "cancelled"), ("locked", "locked")):
        if any(act.outcome == outcome for act in acts) and not any(line["event"] == event for line in told):
            yield f"somebody was told '{outcome}', and the account service heard of nothing {event}"
    heard = {line["generation"] for line in told if line["way"] == "passcode" and line["event"] in ("registered", "replaced", "deleted")}
    for act in acts:
        if act.writes and act.outcome == "deposited" and act.told["generation"] not in heard:
            yield f"the account service never heard of it: {act}"
    guesses = {(line["generation"], line["attempt"]) for line in told if line["way"] == "passcode" and line["event"] == "guess"}
    answered = [act for act in acts if act.act == "recover" and (act.outcome == "opened" or (act.outcome == "wrong" and act.told["sure"]))]
    if len(guesses) < len(answered):
        yield f"{len(answered)} guesses were answered, and the account service heard of {len(guesses)}"
    successes = {line["generation"] for line in told if line["way"] == "passcode" and line["event"] == "success"}
    for act in answered:
        if act.outcome == "opened" and act.told["confirmed"] and act.told["generation"] not in successes:
            yield f"the account service heard of no success: {act}"


def nodes_unwell(others):
    """Every node starts, and is well in the end. Only one whose token was put back votes no more."""
    for node, why in dict.fromkeys((line["node"], line["why"]) for line in others["dead"]):
        yield f"node {node} ended by itself: {why}"
    for line in others["accepted"]:
        yield f"node {line['node']} started with {line['what']}"
    forgot = {f"node-{line['nodes']}" for line in others["fault"] if line["kind"] == "old token"}
    for line in others["node"]:
        if not line["ready"] and not (line["name"] in forgot and line.get("standing") == "quarantined"):
            yield f"{line['name']} is not well again: {line}"


def keys_go_stale(refreshes, final):
    """Once everything has healed, the operator gets the cosignatures without which nobody registers."""
    for line in refreshes:
        if line["at"] >= final and not line["done"]:
            yield f"the fleet's keys cannot be refreshed: {line['why']}"


def broken_spans(others):
    """Returns from when to when each fault lasted that took effect and was healed later."""
    healed = [line for line in others["healed"] if line.get("happened", True)]
    return [(max(one["at"] for one in others["fault"] if one["kind"] == line["kind"] and one["at"] <= line["at"]), line["at"]) for line in healed]


def proves_nothing(acts, others, final):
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
    if len(wrong) > GUESSES and not any(act.told["sure"] for act in wrong):
        yield "nobody was sure of a wrong guess, so none could be counted"
    if not others["node"]:
        yield "nobody looked how the nodes are in the end"
    if not any(line["at"] >= final for line in others["refresh"]):
        yield "nobody refreshed the fleet's keys in the end"


def judge(lines):
    """Returns what is wrong, and what happened how often."""
    acts, others, final = read(lines)
    wrong = [*proves_nothing(acts, others, final), *nodes_unwell(others), *keys_go_stale(others["refresh"], final)]
    people = sorted({act.person for act in acts})
    for person in people:
        own = [act for act in acts if act.person == person]
        told = [line for line in others["told"] if line["person"] == person]
        rules = [too_many_guesses(own), false_outcomes(own), locked_and_opened(own), two_in_one_generation(own), thief_wins(own), owners_delayed(own)]
        rules += [lost_for_good(own, final), never_told(own, told)]
        wrong += [f"{person}: {finding}" for rule in rules for finding in rule]
    faults = collections.Counter(line["kind"] for line in others["fault"])
    faults -= collections.Counter(line["kind"] for line in others["healed"] if not line.get("happened", True))
    refreshes = [f"refresh: {'done' if line['done'] else 'error'}" for line in others["refresh"]]
    return wrong, collections.Counter([f"{act.act}: {act.outcome}" for act in acts] + refreshes), faults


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
