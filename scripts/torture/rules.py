"""The rules for the acts of one person. Each yields what is wrong. They follow from the invariants in docs/spec/protocol.md."""
import guesses
from guesses import GUESSES

# An operation waits for nodes for 45 seconds at most, and no act takes more than three.
ACT_MS = 3 * 45_000
# A device that has tried the recovery code many times waits so long for the next try ("Choosing numbers").
CODE_PACE_MS = 10_000
# With a cooling-off time up to this, the end of a run shows that an announced change becomes active.
SHORT_MS = 60_000


def findings(acts, lines, final):
    """`lines` are the other lines about this person, by kind."""
    wait_ms = min((line["coolingOffMs"] for line in lines["person"]), default=float("inf"))
    yield from impossible_outcomes(acts)
    yield from owners_delayed(acts)
    yield from code_fails([act for act in acts if act.is_at_code], lines["told"], final)
    acts = [act for act in acts if not act.is_at_code]
    yield from guesses.findings(acts, lines, final)
    for rule in (false_outcomes, locked_and_opened, two_in_one_generation):
        yield from rule(acts)
    yield from erased_after_success(acts, lines["told"])
    yield from thief_wins(acts, lines, wait_ms)
    yield from thief_never_wins(acts, wait_ms, final)
    yield from lost_for_good(acts, final)
    yield from never_told(acts, lines)
    yield from told_falsely(lines)


def impossible_outcomes(acts):
    """Whatever the recovery method, only the deposited key comes out, and each error has a known cause."""
    for act in acts:
        if act.outcome == "opened" and not act.told["right"]:
            yield f"another key came out: {act}"
        if act.told.get("code") in ("alarm", "unknown"):
            yield f"a device met what must be impossible: {act}"


def code_fails(acts, told, final):
    """The recovery code opens, whatever happens to the passcode and however often a thief guesses. No other code does.

    Each person adds one code before the first fault, and nobody replaces it. A device waits only after 64 guesses of
    its own. After `final` nobody else guesses at the same time, so a repeat counts once, and a first act makes 16 at most.
    """
    for act in acts:
        is_called_wrong = act.act == "open code" and act.outcome == "wrong" and act.told["sure"]
        if is_called_wrong or act.outcome in ("nothing", "locked", "last-guess"):
            yield f"the recovery code opens nothing: {act}"
        if act.act == "guess code" and act.outcome == "opened":
            yield f"a recovery code opened that nobody set: {act}"
        may_wait = act.begin < final or any(one.device == act.device and one.begin < act.begin for one in acts)
        if act.outcome == "waiting" and act.act != "add code" and act.told["waitMs"] > (CODE_PACE_MS if may_wait else 0):
            yield f"a device had to wait at the recovery code: {act}"
    successes = [act for act in acts if act.act == "open code" and act.outcome == "opened" and act.told["confirmed"]]
    if acts and not any(act.act == "open code" and act.outcome == "opened" and act.begin >= final for act in acts):
        yield "the recovery code opens nothing any more"
    # Guesses at a code may share a number, so their events cannot be counted.
    heard = {line["event"] for line in told if line["way"] == "recovery-code"}
    for event in ("registered", "guess", "success"):
        if successes and event not in heard:
            yield f"the account service never heard of the recovery code: {event}"


def false_outcomes(acts):
    """Nobody is told what is not so."""
    for act in acts:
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
    """What a device was told is active, before an act began."""
    return [act for act in acts if act.is_in_force and act.end < during.begin]


def never_removed(acts, during):
    """Whether some key must be there, even if nobody knows under which passcode."""
    # A thief's device sends what it announced first, so any of its acts may be a deletion.
    removals = [act for act in acts if (act.may_write if act.is_thiefs else act.act == "remove")]
    return acknowledged(acts, during) and not any(act.begin < during.end for act in removals)


def standing(acts, during):
    """The passcode that was certainly active during an act, or None if that is not certain."""
    latest = max(acknowledged(acts, during), key=lambda act: act.told["generation"], default=None)
    if latest is None or any(one > latest.told["generation"] for act in acts if act.begin <= during.end for one in act.voted):
        return None
    return latest.told.get("passcode")


def possible_guesses(acts, lock):
    """How many numbers devices have sent since the last refill that is certain."""
    refills = [(act.told["generation"], 0) for act in acknowledged(acts, lock)]
    refills += [act.guess for act in acts if act.is_success and act.guess and act.end < lock.begin]
    since = max(refills, default=(0, 0))
    return len({guess for act in acts if act.begin < lock.end for guess in act.sent if guess > since})


def locked_and_opened(acts):
    """What is locked for good never opens again, until another registration is active."""
    for lock in (act for act in acts if act.outcome == "locked"):
        replaced = min((act.begin for act in acts if act.may_write and act.until > lock.begin), default=float("inf"))
        for act in acts:
            if act.act == "recover" and act.outcome == "opened" and lock.end < act.begin and act.end < replaced:
                yield f"opened after it was locked: {act}"


def erased_after_success(acts, told):
    """No node erases a share for a lock whose guesses include a success that a quorum acknowledged (invariant 8)."""
    for generation, last in {(line["generation"], line["attempt"]) for line in told if line["event"] == "erased"}:
        for act in acts:
            if act.is_success and act.guess and (generation, last - GUESSES) < act.guess <= (generation, last):
                yield f"shares were erased in spite of this success: {act}"


def two_in_one_generation(acts):
    """A generation has one registration."""
    found = {}
    for act in acts:
        if act.is_in_force:
            generation, passcode = act.told["generation"], act.told.get("passcode")
            if found.setdefault(generation, passcode) != passcode:
                yield f"generation {generation} stands twice: under {found[generation]}, and {act}"


def thief_wins(acts, lines, wait_ms):
    """A login alone gets no quorum before the cooling-off time is over, and none for what the owner has cancelled.

    The history has a clock that nobody sets. A node counts the smaller progress of two clocks, so no wrong clock and no
    restart makes the time shorter ("Waiting times").
    """
    owned = min((act.end for act in acts if act.is_in_force and not act.is_thiefs), default=float("inf"))
    # An empty account goes to whoever registers first.
    removed = min((act.begin for act in acts if not act.is_thiefs and act.act == "remove"), default=float("inf"))
    sent = {line["digest"]: line["at"] for line in reversed(lines["register"])}
    cancelled = {act.told["digest"] for act in acts if act.outcome == "cancelled"}
    won = [line for line in lines["voted"] if line["device"].endswith("thief")]
    for line in won:
        waited_ms = line["at"] - sent.get(line["digest"], line["at"])
        if owned < line["at"] < removed and waited_ms < wait_ms:
            yield f"a thief with the login got a quorum after {waited_ms} ms: {line}"
        if line["digest"] in cancelled:
            yield f"a thief got a quorum for what the owner cancelled: {line}"
    for act in (act for act in acts if act.is_thiefs and act.is_in_force):
        if not any(line["generation"] == act.told["generation"] and line["at"] <= act.end for line in won):
            yield f"a thief's registration is active without votes: {act}"


def thief_never_wins(acts, wait_ms, final):
    """Whoever has lost every key has only the login, too. So what nobody cancels must become active.

    This is asked only of what is announced when everything has healed, because a clock that jumps back delays.
    """
    outcomes = {(act.name, act.outcome) for act in acts if act.begin >= final}
    for name, outcome in (("object", "cancelled"), ("thief's deposit", "deposited"), ("thief's remove", "deposited")):
        if wait_ms <= SHORT_MS and (name, outcome) not in outcomes:
            yield f"when everything had healed, no {name} ended as {outcome}"


def lost_for_good(acts, final):
    """Once everything has healed, the owner gets in, unless the guesses are used up or the key was removed, and deposits."""
    tries = [act for act in acts if act.begin >= final and act.act == "recover"]
    # Votes on the last guess may be split, so that no quorum states the lock
    # (docs/spec/protocol.md, "When only one member states a lock").
    if not any(act.outcome in ("opened", "locked", "last-guess", "nothing") for act in tries):
        yield f"the owner does not get in any more; the last try was {tries[-1] if tries else 'never made'}"
    if tries and has_passkey(acts, tries[0]) and not any(act.act == "open passkey" and act.outcome == "opened" and act.begin >= final for act in acts):
        yield "the passkey opens nothing any more"
    if not any(act.name == "deposit" and act.outcome == "deposited" and act.begin >= final for act in acts):
        yield "the owner cannot set a passcode any more"


def owners_delayed(acts):
    """Whoever has the backup key waits for nobody, and hears in time how each act ended. Only guesses have delays."""
    for act in acts:
        if not act.is_thiefs and act.outcome == "waiting" and act.act not in ("recover", "open code"):
            yield f"the owner had to wait: {act}"
        if not act.is_thiefs and act.told and act.end - act.begin > ACT_MS:
            yield f"the owner heard nothing for {(act.end - act.begin) // 1000} s: {act}"


def never_told(acts, lines):
    """The account service hears of each event that a quorum of nodes has recorded (docs/integrate/support.md)."""
    told = [line for line in lines["told"] if line["way"] == "passcode"]
    heard = {(line["event"], line["generation"], line["attempt"]) for line in told}
    for act in acts:
        if act.is_in_force:
            events = ("registered", "replaced") if "passcode" in act.told else ("deleted",)
            if not any((event, act.told["generation"], 0) in heard for event in events):
                yield f"the account service never heard of it: {act}"
        if act.is_answered and act.guess and ("guess", *act.guess) not in heard:
            yield f"the account service never heard of the guess: {act}"
        if act.is_success and act.guess:
            # A node does not record a success if it has a later one, which another device may have confirmed first.
            later = [one.guess for one in acts if one.may_be_success and one.guess and one.begin <= act.end and one.guess > act.guess]
            if not any(("success", *guess) in heard for guess in [act.guess, *later] if guess[0] == act.guess[0]):
                yield f"the account service never heard of the success: {act}"
        if act.outcome == "locked":
            # The device is not told the generation of a lock, but it is none that was replaced before.
            oldest = max((one.told["generation"] for one in acknowledged(acts, act)), default=0)
            newest = max((line["generation"] for line in lines["voted"] if line["at"] <= act.end), default=0)
            if not any(event == "locked" and oldest <= generation <= newest for event, generation, _ in heard):
                yield f"the account service never heard of the lock: {act}"
    # The rest has no number. Notices name no digest, but different events have different ids.
    cancelled = {(act.told["generation"], act.told["digest"]) for act in acts if act.outcome == "cancelled"}
    due = [("passcode", "cancelled", generation) for generation, _ in cancelled]
    due += [("passcode", "announced", line["generation"]) for line in lines["announced"]]
    due += [("passkey", "registered", None) for act in acts if act.act == "add passkey" and act.outcome == "deposited"]
    due += [("passkey", "success", None) for act in acts if act.act == "open passkey" and act.outcome == "opened"]
    for way, event, generation in dict.fromkeys(due):
        ids = {one["id"] for one in lines["told"] if (one["way"], one["event"]) == (way, event) and generation in (None, one["generation"])}
        if len(ids) < (count := due.count((way, event, generation))):
            yield f"the account service heard of {len(ids)} of {count} events: {way} {event} {generation or ''}"


def told_falsely(lines):
    """The account service hears of no guess that nobody made, and of no change that had no quorum."""
    sent = {(line["generation"], line["attempt"]) for line in lines["guess"]}
    voted = {(line["generation"], 0) for line in lines["voted"]}
    possible = {"guess": sent, "success": sent, "registered": voted, "replaced": voted, "deleted": voted}
    told = {(line["event"], line["generation"], line["attempt"]) for line in lines["told"] if line["way"] == "passcode"}
    for event, generation, attempt in sorted(told):
        if event in possible and (generation, attempt) not in possible[event]:
            yield f"the account service heard of what nobody did: {event} {generation}, {attempt}"
