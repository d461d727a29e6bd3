"""Reads the history of a torture run. It has one JSON object in each line, in the order of `at`, in milliseconds.

    person     person, coolingOffMs           so long must somebody wait who has only this person's login
               delaysMs                       the delays after one wrong guess, after two, and so on
               drains                         so many passcodes must a thief guess to their end after `final`
    begin      person, device, act, passcode  somebody begins to do something, with a number
    end        outcome, and what came with it the same number: what the device was told
    guess      person, device, generation, attempt     a device sends a new guess at the passcode
    register   person, device, generation, digest      a device sends a new registration, or deletion
    voted      person, device, generation, digest      it has the votes of a quorum, and so can activate it
    announced  person, generation, digest              a quorum of nodes shows this announcement
    told       person, id, way, event, generation, attempt     a node told the account service of an event
    planned    kind                           this run must have that kind of fault
    fault      kind, nodes                    something was broken on purpose
    healed     kind, nodes, happened          that has ended; it may not have taken effect
    dead       node, why                      a node ended by itself
    accepted   node, what                     a node started with what it must refuse
    node       name, ready, membership, why     how a node is when everything had time to heal
    spares                                    every site has a spare: this run replaces all tokens
    shares     replaced, incomplete, current  in the end: replaced tokens, keys that lack a share, current spares
    refresh    done, why                      the operator had the fleet's keys cosigned anew
    final                                     everything has healed; what follows must work

Acts: deposit (a key under a passcode), recover (one guess), remove, finish (what was interrupted), object (to what a
thief announced), add passkey, open passkey, add code, open code, guess code (a wrong recovery code), move (the key to a
newer fleet, and open it there). Devices whose name ends with "thief" have the person's login, and no key.
"""
import collections
import json

UNSETTLED = {"unfinished", "error", "unheard"}


class Act:
    """Something that a device did. `end` is infinite if it never heard the outcome."""

    def __init__(self, line):
        self.begin, self.end, self.told = line["at"], float("inf"), {}
        self.person, self.device, self.act, self.passcode = (line.get(name) for name in ("person", "device", "act", "passcode"))
        # Whether somebody ever chose this passcode. Others give no guesses back.
        self.may_open = False
        # Of a recovery: the generation and number of the device's last guess. An interrupted act may have sent it.
        self.guess = None
        # When the device first sent that guess.
        self.sent_at = None
        # The generation and number of all new guesses that it sent in this act.
        self.sent = []
        # The generations for which it got the votes of a quorum in this act.
        self.voted = []
        # Until then a write may still take effect, because the device finishes later what was interrupted.
        self.until = float("inf")

    @property
    def outcome(self):
        return self.told.get("outcome", "unheard")

    @property
    def is_settled(self):
        return self.outcome not in UNSETTLED

    @property
    def is_thiefs(self):
        return self.device.endswith("thief")

    @property
    def name(self):
        return f"thief's {self.act}" if self.is_thiefs else self.act

    @property
    def is_at_code(self):
        return self.act.endswith("code")

    @property
    def is_answered(self):
        return self.act == "recover" and (self.outcome == "opened" or (self.outcome == "wrong" and self.told["sure"]))

    @property
    def is_success(self):
        """Whether a quorum acknowledged that this guess was right."""
        return self.act == "recover" and self.outcome == "opened" and self.told["confirmed"]

    @property
    def is_in_force(self):
        return self.writes and self.outcome == "deposited"

    @property
    def writes(self):
        return self.act in ("deposit", "remove", "finish")

    @property
    def may_write(self):
        """Whether this may have activated another registration."""
        return self.is_in_force or bool(self.voted)

    @property
    def may_be_success(self):
        """Whether this guess may have given all guesses back."""
        return self.act == "recover" and self.may_open and (self.outcome == "opened" or not self.is_settled)

    def __str__(self):
        return f"at {self.begin / 1000:.1f} s, {self.device} of {self.person}: {self.act} {self.passcode or ''}: {self.told}"


def read(lines):
    """Returns the acts, the other lines by kind, and the time when everything had healed."""
    acts, others, final = {}, collections.defaultdict(list), float("inf")
    latest, guesses = {}, {}
    for line in map(json.loads, lines):
        device = (line.get("person"), line.get("device"))
        if line["line"] == "guess":
            guesses[device] = latest[device].guess, latest[device].sent_at = (line["generation"], line["attempt"]), line["at"]
            latest[device].sent.append(latest[device].guess)
        if line["line"] == "voted":
            latest[device].voted.append(line["generation"])
        if line["line"] == "begin":
            acts[line["number"]] = latest[device] = Act(line)
            if line["act"] == "recover" and device in guesses:
                latest[device].guess, latest[device].sent_at = guesses[device]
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
        ending = [one.end for one in later if one.writes]
        act.until = act.end if act.is_settled else min(ending, default=float("inf"))
    return acts, others, final
