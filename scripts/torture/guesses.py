"""The rules for one person's guesses at the passcode: how many (invariant 1 in docs/spec/protocol.md), and how fast (invariant 9).

A guess is named (generation, number). Each rule says why no schedule of a correct fleet breaks it. The fleet has five
members, and any two groups of three share one. The history and the members' delays use the same monotonic clock, which
no fault moves.
"""
GUESSES = 10
# While nodes are down, one recovery gives up a number twice at most ("Attempt").
NUMBERS_PER_RECOVERY = 3
# The history and the members round to milliseconds.
ROUNDING_MS = 2


def findings(acts, lines, final):
    """`lines` are the other lines about this person, by kind."""
    tries = [act for act in acts if act.act == "recover" and act.guess]
    delays_ms = next((line["delaysMs"] for line in lines["person"]), [])
    yield from too_many_guesses(tries, lines["told"])
    yield from never_drained(tries, lines["person"], final)
    yield from numbers_misused(acts)
    yield from false_guesses_left(acts)
    yield from answered_too_soon(tries, delays_ms)
    yield from delayed_too_long(tries, delays_ms, final)


def wrong_before(guess, successes):
    """How many numbers lie between a guess and the latest of these successes before it."""
    generation, number = guess
    return number - 1 - max((one.guess[1] for one in successes if (generation, 0) < one.guess < guess), default=0)


def possible_successes(tries, until=float("inf")):
    """Only a device that has opened the key can confirm a success."""
    return [act for act in tries if act.may_be_success and act.begin <= until]


def delay_ms(delays_ms, wrong):
    """The last delay holds for all further guesses. The rules need delays that never get shorter."""
    return delays_ms[min(wrong, len(delays_ms)) - 1] if wrong > 0 and delays_ms else 0


def too_many_guesses(tries, told):
    """No number is answered or counted that is more than ten after the latest possible success. None locks sooner.

    Each number is answered for one guess only (`numbers_misused`), so this counts the guesses exactly. A member takes a
    number only up to ten after a success that it holds, whenever it does so. One node that counts too far gets no
    quorum, but it tells the account service.
    """
    answered = {act.guess: act for act in tries if act.is_answered}
    events = {(line["event"], (line["generation"], line["attempt"])) for line in told if line["way"] == "passcode"}
    for guess, act in answered.items():
        if (wrong := wrong_before(guess, possible_successes(tries, act.end))) >= GUESSES:
            yield f"a guess was answered after {wrong} wrong ones: {act}"
    for event, guess in sorted(events):
        if event == "guess" and guess not in answered and (wrong := wrong_before(guess, possible_successes(tries))) >= GUESSES:
            yield f"a node counted a guess after {wrong} wrong ones: {guess}"
        if event == "locked" and guess[1] < GUESSES:
            yield f"a node stated a lock after {guess[1]} guesses: {guess}"


def never_drained(tries, people, final):
    """A run in which nobody asked for an eleventh guess says nothing of the limit. A healed fleet has time for it."""
    successes = [act for act in tries if act.is_success]
    asked = {guess[0] for act in tries if act.begin >= final for guess in act.sent if wrong_before(guess, successes) >= GUESSES}
    for line in people:
        if len(asked) < line["drains"]:
            yield f"when everything had healed, a thief guessed only {len(asked)} of {line['drains']} passcodes to their end"


def answered_too_soon(tries, delays_ms):
    """From when a wrong guess was first sent until a later one is answered, the delay of the later one passes.

    One member voted for both: for the first after it was sent, and for the later one before it was answered. That member
    knew of no later success than the latest possible one, so its delay was not shorter. If it restarted between the two
    votes, it began the delay again. A slow machine only makes the measured time longer.
    """
    answered = [act for act in tries if act.is_answered]
    for act in answered:
        generation, number = act.guess
        wrong = wrong_before(act.guess, possible_successes(tries, act.end))
        sent = [one.sent_at for one in answered if (generation, number - wrong) <= one.guess < act.guess and one.end <= act.end]
        if sent and act.end - max(sent) + ROUNDING_MS < delay_ms(delays_ms, wrong):
            yield f"after {wrong} wrong guesses, the next was answered within {act.end - max(sent)} ms: {act}"


def delayed_too_long(tries, delays_ms, final):
    """Nobody is told to wait longer than the delay, and the delay runs out. Nodes cannot tell an owner from a thief.

    A device believes a time only if three members state at least as much. One of them acknowledged the last certain
    success, and keeps it in its token and in its store, of which no fault takes both. And one of them answered the guess
    before, so its delay began before that act ended. Only a restart begins it again, and none comes after `final`. A
    slow machine only makes the stated time shorter.
    """
    for act in (act for act in tries if act.outcome == "waiting"):
        generation, number = act.guess
        longest_ms = delay_ms(delays_ms, wrong_before(act.guess, [one for one in tries if one.is_success and one.end < act.begin]))
        for one in tries:
            if one.is_answered and one.guess == (generation, number - 1) and final <= one.begin and one.end < act.begin:
                longest_ms = min(longest_ms, delay_ms(delays_ms, number - 1) - (act.begin - one.end) + ROUNDING_MS)
        if act.told["waitMs"] > longest_ms:
            yield f"the wait should have been {max(0, longest_ms)} ms at most: {act}"


def numbers_misused(acts):
    """A number belongs to one guess. An owner who has the account alone uses up few numbers."""
    tries = [act for act in acts if act.act == "recover"]
    answered, sent = set(), set()
    for act in tries:
        if act.is_answered and (act.guess is None or act.guess in answered):
            yield f"a guess was answered without a number of its own: {act}"
        if act.is_answered:
            answered.add(act.guess)
        new = set(act.sent) - sent
        sent |= new
        is_alone = not act.is_thiefs and not any(one is not act and one.begin <= act.end and act.begin <= one.end for one in acts)
        if len(new) > NUMBERS_PER_RECOVERY and is_alone:
            yield f"one recovery used up {len(new)} numbers: {act}"


def false_guesses_left(acts):
    """The figure is ten, less the numbers after a success (docs/spec/client.md). It is never too high.

    A device may hear only three nodes, and one of them may have missed the latest success. Then the figure counts from
    an earlier one, and is too low. That must be the exception.
    """
    too_low, figures = 0, 0
    for act in (act for act in acts if act.act == "recover" and act.outcome == "wrong" and act.guess):
        generation, attempt = act.guess
        before = [one for one in acts if one.act == "recover" and one.begin <= act.end]
        highest = max(number for one in before for its, number in one.sent if its == generation)
        opened = [one for one in before if one.may_be_success and one.guess and one.guess[0] == generation]
        cleared = [0] + [one.guess[1] for one in opened]
        possible = {max(0, success + GUESSES - tried) for success in cleared for tried in range(max(attempt, success), highest + 1)}
        if act.told["left"] not in possible:
            yield f"the guesses left are none of {sorted(possible)}: {act}"
        known = [one.guess[1] for one in opened if one.is_success and one.end < act.begin]
        figures += bool(known)
        too_low += bool(known) and act.told["left"] < max(known) + GUESSES - highest
    if too_low == figures > GUESSES / 2:
        yield f"all {figures} figures of guesses left that followed a success were too low"
