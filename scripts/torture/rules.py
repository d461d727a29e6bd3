"""The rules for the acts of one person. Each yields what is wrong. They follow from the laws in docs/design.md."""
GUESSES = 10
# An operation waits for nodes for 45 seconds at most, and no act takes more than three.
ACT_MS = 3 * 45_000
# While nodes are down, one recovery gives up a number twice at most ("Attempt").
NUMBERS_PER_RECOVERY = 3
# With a cooling-off time up to this, the end of a run shows that an announced change comes into force.
SHORT_MS = 60_000


def findings(acts, lines, final):
    """`lines` are the other lines about this person, by kind."""
    wait_ms = min((line["coolingOffMs"] for line in lines["person"]), default=float("inf"))
    for rule in (too_many_guesses, numbers_misused, false_outcomes, false_guesses_left, locked_and_opened, two_in_one_generation):
        yield from rule(acts)
    yield from erased_after_success(acts, lines["told"])
    yield from thief_wins(acts, lines, wait_ms)
    yield from thief_never_wins(acts, wait_ms, final)
    yield from owners_delayed(acts)
    yield from lost_for_good(acts, final)
    yield from never_told(acts, lines)
    yield from told_falsely(lines)


def too_many_guesses(acts):
    """Between two moments at which guesses may have been given back, at most ten are answered."""
    refills = [act for act in acts if act.may_refill]
    # A device that is not sure repeats the same guess.
    wrong = [act for act in acts if act.is_answered and act.outcome == "wrong"]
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


def numbers_misused(acts):
    """A number belongs to one guess. A recovery that has the account to itself uses up few numbers."""
    tries = [act for act in acts if act.act == "recover"]
    answered, sent = set(), set()
    for act in tries:
        if act.is_answered and (act.guess is None or act.guess in answered):
            yield f"a guess was answered without a number of its own: {act}"
        if act.is_answered:
            answered.add(act.guess)
        new = set(act.sent) - sent
        sent |= new
        if len(new) > NUMBERS_PER_RECOVERY and not any(one is not act and one.begin <= act.end and act.begin <= one.end for one in acts):
            yield f"one recovery used up {len(new)} numbers: {act}"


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


def false_guesses_left(acts):
    """The figure is ten, less the numbers after a success (docs/client-protocol.md). It is never too high.

    A device may hear only three nodes, and one of them may have missed the latest success. Then the figure counts from
    an earlier one, and is too low. That must be the exception.
    """
    too_low, figures = 0, 0
    for act in (act for act in acts if act.act == "recover" and act.outcome == "wrong" and act.guess):
        generation, attempt = act.guess
        before = [one for one in acts if one.act == "recover" and one.begin <= act.end]
        highest = max(number for one in before for its, number in one.sent if its == generation)
        opened = [one for one in before if one.may_refill and one.guess and one.guess[0] == generation]
        cleared = [0] + [one.guess[1] for one in opened]
        possible = {max(0, success + GUESSES - tried) for success in cleared for tried in range(max(attempt, success), highest + 1)}
        if act.told["left"] not in possible:
            yield f"the guesses left are none of {sorted(possible)}: {act}"
        known = [one.guess[1] for one in opened if one.is_success and one.end < act.begin]
        figures += bool(known)
        too_low += bool(known) and act.told["left"] < max(known) + GUESSES - highest
    if too_low == figures > GUESSES / 2:
        yield f"all {figures} figures of guesses left that followed a success were too low"


def has_passkey(acts, during):
    return any(act.act == "add passkey" and act.outcome == "deposited" and act.end < during.begin for act in acts)


def acknowledged(acts, during):
    """What a device was told is in force, before an act began."""
    return [act for act in acts if act.is_in_force and act.end < during.begin]


def never_removed(acts, during):
    """Whether some key must be there, even if nobody knows under which passcode."""
    # A thief's device sends what it announced first, so any of its acts may be a deletion.
    removals = [act for act in acts if (act.may_write if act.is_thiefs else act.act == "remove")]
    return acknowledged(acts, during) and not any(act.begin < during.end for act in removals)


def standing(acts, during):
    """The passcode that was certainly in force during an act, or None if that is not certain."""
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
    """What is locked for good never opens again, until another registration is in force."""
    for lock in (act for act in acts if act.outcome == "locked"):
        replaced = min((act.begin for act in acts if act.may_write and act.until > lock.begin), default=float("inf"))
        for act in acts:
            if act.act == "recover" and act.outcome == "opened" and lock.end < act.begin and act.end < replaced:
                yield f"opened after it was locked: {act}"


def erased_after_success(acts, told):
    """No node erases a share for a lock whose guesses include a success that a quorum acknowledged (law 8)."""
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
            yield f"a thief's registration is in force without votes: {act}"


def thief_never_wins(acts, wait_ms, final):
    """Whoever has lost every key has only the login, too. So what nobody objects to must come into force.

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
    # (docs/design.md, "When only one member states a lock").
    if not any(act.outcome in ("opened", "locked", "last-guess", "nothing") for act in tries):
        yield f"the owner does not get in any more; the last try was {tries[-1] if tries else 'never made'}"
    if tries and has_passkey(acts, tries[0]) and not any(act.act == "open passkey" and act.outcome == "opened" and act.begin >= final for act in acts):
        yield "the passkey opens nothing any more"
    if not any(act.name == "deposit" and act.outcome == "deposited" and act.begin >= final for act in acts):
        yield "the owner cannot set a passcode any more"


def owners_delayed(acts):
    """Whoever has the backup key waits for nobody, and hears in time how each act ended."""
    for act in acts:
        if not act.is_thiefs and act.outcome == "waiting":
            yield f"the owner had to wait: {act}"
        if not act.is_thiefs and act.told and act.end - act.begin > ACT_MS:
            yield f"the owner heard nothing for {(act.end - act.begin) // 1000} s: {act}"


def never_told(acts, lines):
    """The account service hears of each event that a quorum of nodes has recorded (docs/events.md)."""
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
            later = [one.guess for one in acts if one.may_refill and one.guess and one.begin <= act.end and one.guess > act.guess]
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
    guesses = {(line["generation"], line["attempt"]) for line in lines["guess"]}
    voted = {(line["generation"], 0) for line in lines["voted"]}
    possible = {"guess": guesses, "success": guesses, "registered": voted, "replaced": voted, "deleted": voted}
    told = {(line["event"], line["generation"], line["attempt"]) for line in lines["told"] if line["way"] == "passcode"}
    for event, generation, attempt in sorted(told):
        if event in possible and (generation, attempt) not in possible[event]:
            yield f"the account service heard of what nobody did: {event} {generation}, {attempt}"
