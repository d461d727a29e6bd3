/*
 * How members count guesses at one passcode: vote, answer, confirm, lock, restart and rejoin, in a fleet of three with
 * one guess between two successes. spin tries every order of these steps. The network keeps every statement and
 * delivers it to whom it likes, as often as it likes. That is all that a lying coordinator can do. Any member may
 * restart, and one token may be rolled back, with its store, to what it was at any earlier time (ROLLBACK). Or an attacker
 * has the token of member 2, and signs anything with it (LIAR).
 *
 * The names are those of src/protocol/quorum. models.test.ts runs this, and breaks one rule at a time (FAULT).
 * traces.test.ts takes the same steps with the real machines (REPLAY).
 */
#define QUORUM 2
#define WEAK_QUORUM 2
#ifndef RESTARTS
#define RESTARTS 1
#endif

/* Who may restart, as a set. */
#ifndef RESTARTING
#define RESTARTING 7
#endif

#ifndef FAULT
#define FAULT 0
#endif
#define VOTES_TWICE 1
#define COUNTS_NOTHING 2
#define TAKES_OLD_VOTES 3
#define VOTES_BEFORE_IT_ASKED 4
#define CONFIRMS_AFTER_A_LOCK 5
#define KEEPS_A_LOCK 6
#define FORGETS_ITS_FIRST_START 7
#define BELIEVES_WITHOUT_PROOF 8
#define COUNTS_ITSELF 9

/* Sets of members and of epochs are bits of a byte. */
#define HAS(set, one) (((set) >> (one)) & 1)
#define SIZE(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2))
#define MAX(a, b) ((a) > (b) -> (a) : (b))
#define WHEN(condition, action) if :: condition -> action :: else fi

/*
 * There are two attempt numbers, 1 and 2. One element hides the right passcode, and the others wrong ones. Invariant 1 allows
 * (n-c)/(t-c) guesses for each number, so it takes one more element than that to break it.
 */
#define RIGHT 1
#define WRONG 2
#define THIRD 3
#ifdef LIAR
#define ELEMENTS 3
#else
#define ELEMENTS 2
#endif
#ifndef GUESSES_MAX
#define GUESSES_MAX (ELEMENTS - 1)
#endif
#define GUESS(attempt, element) (((attempt) - 1) * ELEMENTS + (element) - 1)
#define VOTE(member, attempt, element) ((member) * 2 * ELEMENTS + GUESS(attempt, element))

/* The commit sequence: epochs first, then the commits of each. */
#define SEQUENCE(epoch, tried) ((epoch) * 4 + (tried))

typedef Memory {
  /* Of each member: the epoch of its latest start, which start of the process that was, and its latest used vote. */
  byte epoch[3];
  byte start[3];
  byte vote[3]
};

typedef Member {
  /* In the token. */
  byte tried;
  byte cleared;
  byte guess;
  bool locked;
  byte epoch;
  /* From a start until the others vouch: no votes. What the token held at the first such start is kept over later ones. */
  bool asks;
  byte found;
  /* In the store. */
  byte known;
  byte confirmed;
  bool hasAcks;
  /* The attempt number of the lock's certificate that it holds. */
  byte lock;
  Memory seen
};

Member members[3];
/* The thief's copy. It is wiped after use, so that states do not differ by it alone. */
Member kept, blank;

/* Of each process: which start of its member it is, whether it may vouch, and who answered it in quarantine. */
byte start[3], newSince[3];
bool merged[3] = 1;
/* Of its current hello: who answered, who vouched, what they remember, and the epoch of a start that it lost. */
byte replied[3], vouching[3], above[3];
Memory heard[3];
bool quarantined[3];
byte restarts;

/* All statements that were ever signed. Votes and lock statements have a bit for each epoch of their member. */
byte voted[6 * ELEMENTS];
byte answered[2 * ELEMENTS];
byte acknowledged[3];
byte lockStated[6];

#define ME members[_pid]

/* Rule 2: no votes from before a restart that this member knows of. */
#define LATEST(voter) (FAULT == TAKES_OLD_VOTES -> 0 : MAX(ME.seen.epoch[voter], ME.seen.vote[voter] / 4))
#define FIRST_SINCE(set, epoch) \
  (((epoch) <= 0 && HAS(set, 0)) -> 0 : (((epoch) <= 1 && HAS(set, 1)) -> 1 : (((epoch) <= 2 && HAS(set, 2)) -> 2 : 3)))
#define IS_SINCE_RESTART(set, voter) (((set) >> LATEST(voter)) != 0)

#define OPENED(attempt) (SIZE(answered[GUESS(attempt, RIGHT)]) >= QUORUM)
#define CERTIFIED(attempt, element) \
  ((voted[VOTE(0, attempt, element)] != 0) + (voted[VOTE(1, attempt, element)] != 0) + (voted[VOTE(2, attempt, element)] != 0) >= QUORUM)
#define IS_ACKNOWLEDGED(attempt) (SIZE(acknowledged[attempt]) >= QUORUM)

/*
 * Invariant 1: GUESSES_MAX for each number, and the second number only after a success. A member that was rolled back may answer
 * twice, and a liar answers everything. But that tests nothing, because it takes as many answers as the threshold.
 */
#if defined(ROLLBACK) || defined(LIAR)
#define IS_GUESSED(attempt, element) (SIZE(answered[GUESS(attempt, element)]) >= QUORUM)
#else
#define IS_GUESSED(attempt, element) (answered[GUESS(attempt, element)] != 0)
#endif
#define GUESSES(attempt) \
  (IS_GUESSED(attempt, RIGHT) + IS_GUESSED(attempt, WRONG) + (ELEMENTS == THIRD && IS_GUESSED(attempt, ELEMENTS)))
#define LAW_1 assert(GUESSES(1) <= GUESSES_MAX && GUESSES(2) <= (OPENED(1) -> GUESSES_MAX : 0))

/*
 * Invariant 8: no success that a quorum acknowledged, and a lock that denies it. If a member was rolled back or lies, both may be
 * there, but only until the acknowledgements arrive.
 */
#define IS_WRONGLY_LOCKED(member) IS_ACKNOWLEDGED(members[member].lock)
#define IS_LAW_8 (!IS_WRONGLY_LOCKED(0) && !IS_WRONGLY_LOCKED(1) && !IS_WRONGLY_LOCKED(2))
#if defined(ROLLBACK) || defined(LIAR)
#define LAW_8 skip
#else
#define LAW_8 assert(IS_LAW_8)
#endif

#define VOTES_NOW (!ME.asks || FAULT == VOTES_BEFORE_IT_ASKED)
#define MAY_TRY(attempt) (ME.tried < (attempt) && (attempt) <= ME.cleared + 1)
#define MAY_ANSWER(attempt) (ME.tried <= (attempt) && (attempt) <= ME.cleared + 1)

#define COUNT(attempt, element) \
  if \
  :: ME.tried < (attempt) && FAULT != COUNTS_NOTHING -> ME.tried = attempt; ME.guess = element \
  :: else \
  fi

/* Votes for a new number, or again for the guess that the token counted last. */
#define VOTES(attempt, element) \
  :: d_step { \
    VOTES_NOW && !HAS(voted[VOTE(_pid, attempt, element)], ME.epoch) && \
    (MAY_TRY(attempt) || (ME.tried == attempt && (ME.guess == element || FAULT == VOTES_TWICE))) -> \
    COUNT(attempt, element); \
    voted[VOTE(_pid, attempt, element)] = voted[VOTE(_pid, attempt, element)] | (1 << ME.epoch) \
  }

#define REMEMBER(voter, attempt, element) \
  ME.seen.vote[voter] = MAX(ME.seen.vote[voter], SEQUENCE(FIRST_SINCE(voted[VOTE(voter, attempt, element)], LATEST(voter)), attempt))

/* Answers a guess that a quorum certified, and counts it. To answer it again changes nothing. */
#define ANSWERS(attempt, element, one, other) \
  :: d_step { \
    MAY_ANSWER(attempt) && ME.known != GUESS(attempt, element) + 1 && \
    IS_SINCE_RESTART(voted[VOTE(one, attempt, element)], one) && IS_SINCE_RESTART(voted[VOTE(other, attempt, element)], other) -> \
    REMEMBER(one, attempt, element); \
    REMEMBER(other, attempt, element); \
    COUNT(attempt, 0); \
    ME.known = GUESS(attempt, element) + 1; \
    answered[GUESS(attempt, element)] = answered[GUESS(attempt, element)] | (1 << _pid); \
    LAW_1 \
  }

#define ANSWERS_ANY(attempt, element) \
  ANSWERS(attempt, element, 0, 1) ANSWERS(attempt, element, 0, 2) ANSWERS(attempt, element, 1, 2)

/* Acknowledgements of a quorum end a lock that denies them. */
#define IS_DENIED(attempt, withAcks) (withAcks && ME.lock && ME.lock <= (attempt) && FAULT != KEEPS_A_LOCK)
#define IS_NEWS(attempt, withAcks) (ME.confirmed < (attempt) || (ME.confirmed == (attempt) && withAcks && !ME.hasAcks))

/*
 * Only who opened the registration has the unlock key, which signs confirmations. After a lock statement, a success
 * counts only if it comes with the acknowledgements of a quorum.
 */
#define CONFIRMS(attempt, withAcks) \
  :: d_step { \
    OPENED(attempt) && (!withAcks || IS_ACKNOWLEDGED(attempt)) && \
    (ME.cleared >= attempt || !ME.locked || withAcks || FAULT == CONFIRMS_AFTER_A_LOCK) && \
    (IS_NEWS(attempt, withAcks) || IS_DENIED(attempt, withAcks) || !HAS(acknowledged[attempt], _pid)) -> \
    WHEN(ME.cleared < attempt, ME.cleared = attempt; ME.locked = 0); \
    WHEN(ME.tried < attempt, ME.tried = attempt; ME.guess = 0); \
    WHEN(IS_DENIED(attempt, withAcks), ME.lock = 0); \
    WHEN(IS_NEWS(attempt, withAcks), ME.confirmed = attempt; ME.hasAcks = withAcks); \
    acknowledged[attempt] = acknowledged[attempt] | (1 << _pid); \
    LAW_8 \
  }

/*
 * States a lock. Real members first ask the others for their successes, and wait. The invariants hold without that: it spares
 * the owner a lock that is about to end. With ASKS_FIRST they do ask, and then no member states a lock against a success
 * that a quorum has acknowledged. That takes n-q+1 others: a member that counts itself may have forgotten its own
 * acknowledgement, although the others vouched for it, or may hear only the liar.
 */
#ifdef ASKS_FIRST
#define KNOWS_NO_SUCCESS(other) (_pid != other && members[other].confirmed <= ME.cleared)
#define HAS_ASKED (KNOWS_NO_SUCCESS(0) + KNOWS_NO_SUCCESS(1) + KNOWS_NO_SUCCESS(2) + (FAULT == COUNTS_ITSELF) >= WEAK_QUORUM)
#define DENIES_NO_SUCCESS assert(!IS_ACKNOWLEDGED(ME.cleared + 1))
#else
#define HAS_ASKED true
#define DENIES_NO_SUCCESS skip
#endif

#define LOCK(member, cleared) ((member) * 2 + (cleared))

#define LOCKS \
  :: d_step { \
    VOTES_NOW && HAS_ASKED && ME.tried == ME.cleared + 1 && !HAS(lockStated[LOCK(_pid, ME.cleared)], ME.epoch) -> \
    DENIES_NO_SUCCESS; \
    ME.locked = 1; \
    lockStated[LOCK(_pid, ME.cleared)] = lockStated[LOCK(_pid, ME.cleared)] | (1 << ME.epoch) \
  }

#define REMEMBER_LOCK(voter, success) \
  ME.seen.vote[voter] = \
    MAX(ME.seen.vote[voter], SEQUENCE(FIRST_SINCE(lockStated[LOCK(voter, success)], LATEST(voter)), success + 1))

/* Takes a lock's certificate, unless this member holds a quorum's acknowledgements of a later success. */
#define LEARNS_LOCK(success, one, other) \
  :: d_step { \
    !((ME.locked || ME.cleared > success) && ME.lock) && \
    IS_SINCE_RESTART(lockStated[LOCK(one, success)], one) && IS_SINCE_RESTART(lockStated[LOCK(other, success)], other) && \
    !(ME.confirmed > success && ME.hasAcks) -> \
    REMEMBER_LOCK(one, success); \
    REMEMBER_LOCK(other, success); \
    WHEN(ME.cleared <= success, ME.locked = 1; ME.cleared = success); \
    COUNT(success + 1, 0); \
    ME.lock = success + 1; \
    LAW_8 \
  }

#define LEARNS_ANY_LOCK(success) LEARNS_LOCK(success, 0, 1) LEARNS_LOCK(success, 0, 2) LEARNS_LOCK(success, 1, 2)

#define FORGET(memory, of) memory.epoch[of] = 0; memory.start[of] = 0; memory.vote[of] = 0
#define END_HELLO(member) \
  replied[member] = 0; vouching[member] = 0; above[member] = 0; \
  FORGET(heard[member], 0); FORGET(heard[member], 1); FORGET(heard[member], 2)

/* Begins a new process of this member. */
#define BEGIN(member) \
  if \
  :: !members[member].asks || FAULT == FORGETS_ITS_FIRST_START -> members[member].asks = 1; members[member].found = SEQUENCE(members[member].epoch, members[member].tried) \
  :: else \
  fi; \
  members[member].epoch++; \
  start[member]++; \
  merged[member] = 0; \
  newSince[member] = 0; \
  END_HELLO(member)

#define STARTS_AGAIN :: d_step { restarts < RESTARTS && HAS(RESTARTING, _pid) -> restarts++; BEGIN(_pid) }

/* Adds what is newer in one memory to another. Of two starts with the same epoch, the first stays. */
#define TAKE_ONE(to, from, of) \
  WHEN(from.epoch[of] > to.epoch[of], to.epoch[of] = from.epoch[of]; to.start[of] = from.start[of]); \
  to.vote[of] = MAX(to.vote[of], from.vote[of])
#define TAKE_IN(to, from) TAKE_ONE(to, from, 0); TAKE_ONE(to, from, 1); TAKE_ONE(to, from, 2)

#define SEEN_BY(other) members[other].seen

/* Decides by the answers to this one hello. If they are too few, it says hello again. */
#define DECIDE \
  WHEN(ME.seen.epoch[_pid] >= ME.epoch && ME.seen.start[_pid] != start[_pid], above[_pid] = MAX(above[_pid], ME.seen.epoch[_pid])); \
  TAKE_IN(ME.seen, heard[_pid]); \
  WHEN(SIZE(replied[_pid]) >= WEAK_QUORUM, merged[_pid] = 1); \
  WHEN(ME.seen.vote[_pid] > ME.found, quarantined[_pid] = 1; newSince[_pid] = newSince[_pid] | replied[_pid]); \
  WHEN(above[_pid], ME.epoch = above[_pid] + 1; start[_pid]++); \
  WHEN(!above[_pid] && !quarantined[_pid] && SIZE(vouching[_pid]) >= WEAK_QUORUM, ME.asks = 0; ME.found = 0); \
  END_HELLO(_pid)

/* Its hello reaches another member, which remembers the start and all that came with it before it answers. */
#define GREETS(other) \
  :: d_step { \
    _pid != other && ME.asks && SIZE(newSince[_pid]) < 2 && !HAS(replied[_pid], other) -> \
    WHEN(SEEN_BY(other).epoch[_pid] < ME.epoch, SEEN_BY(other).epoch[_pid] = ME.epoch; SEEN_BY(other).start[_pid] = start[_pid]); \
    TAKE_IN(SEEN_BY(other), ME.seen); \
    TAKE_IN(heard[_pid], SEEN_BY(other)); \
    WHEN(SEEN_BY(other).start[_pid] != start[_pid], above[_pid] = MAX(above[_pid], SEEN_BY(other).epoch[_pid])); \
    replied[_pid] = replied[_pid] | (1 << other); \
    vouching[_pid] = vouching[_pid] | (merged[other] << other); \
    WHEN(SIZE(replied[_pid]) == 2, DECIDE) \
  }

#define STOPS_WAITING :: d_step { replied[_pid] -> DECIDE }

/* The liar vouches whenever it is asked. It remembers nothing, or claims a vote, which counts only with its signature. */
#define HAS_VOTED(epoch) HAS(voted[VOTE(_pid, 1, RIGHT)] | voted[VOTE(_pid, 1, WRONG)] | voted[VOTE(_pid, 1, THIRD)], epoch)
#define HEARS_THE_LIAR(sequence, isProven) \
  :: d_step { \
    ME.asks && SIZE(newSince[_pid]) < 2 && !HAS(replied[_pid], 2) && (isProven || FAULT == BELIEVES_WITHOUT_PROOF) -> \
    heard[_pid].vote[_pid] = MAX(heard[_pid].vote[_pid], sequence); \
    replied[_pid] = replied[_pid] | 4; \
    vouching[_pid] = vouching[_pid] | 4; \
    WHEN(SIZE(replied[_pid]) == 2, DECIDE) \
  }

#define COPY(to, from) \
  to.tried = from.tried; to.cleared = from.cleared; to.guess = from.guess; to.locked = from.locked; to.lock = from.lock; to.hasAcks = from.hasAcks; \
  to.epoch = from.epoch; to.asks = from.asks; to.found = from.found; to.known = from.known; to.confirmed = from.confirmed; \
  to.seen.epoch[0] = from.seen.epoch[0]; to.seen.epoch[1] = from.seen.epoch[1]; to.seen.epoch[2] = from.seen.epoch[2]; \
  to.seen.start[0] = from.seen.start[0]; to.seen.start[1] = from.seen.start[1]; to.seen.start[2] = from.seen.start[2]; \
  to.seen.vote[0] = from.seen.vote[0]; to.seen.vote[1] = from.seen.vote[1]; to.seen.vote[2] = from.seen.vote[2]

#define IS_COPIED :: d_step { COPY(kept, members[0]) }
#define IS_ROLLBACK :: d_step { COPY(members[0], kept); COPY(kept, blank); BEGIN(0) }

#ifndef REPLAY
#ifdef LIAR
#define HONEST 2
bool hasLied;
#else
#define HONEST 3
#endif

active [HONEST] proctype Node() {
#ifdef LIAR
  hasLied;
#endif
end:
  do
  VOTES(1, RIGHT) ANSWERS_ANY(1, RIGHT)
#ifndef WITHOUT_SUCCESS
  CONFIRMS(1, false)
#endif
#ifndef WITHOUT_WRONG
  VOTES(1, WRONG) ANSWERS_ANY(1, WRONG)
#ifdef LIAR
  VOTES(1, THIRD) ANSWERS_ANY(1, THIRD)
#endif
#endif
#ifndef WITHOUT_LOCKS
  LOCKS LEARNS_ANY_LOCK(0) CONFIRMS(1, true)
#endif
#if NUMBERS == 2
  VOTES(2, RIGHT) ANSWERS_ANY(2, RIGHT)
  VOTES(2, WRONG) ANSWERS_ANY(2, WRONG)
#ifdef LIAR
  VOTES(2, THIRD) ANSWERS_ANY(2, THIRD)
#endif
  CONFIRMS(2, false)
#ifndef WITHOUT_LOCKS
  LEARNS_ANY_LOCK(1) CONFIRMS(2, true)
#endif
#endif
#ifdef LIAR
  HEARS_THE_LIAR(0, true) HEARS_THE_LIAR(SEQUENCE(0, 1), HAS_VOTED(0)) HEARS_THE_LIAR(SEQUENCE(1, 1), HAS_VOTED(1))
#else
  GREETS(2)
#endif
  GREETS(0) GREETS(1) STOPS_WAITING
  STARTS_AGAIN
  od
}

#ifdef LIAR
/* The network delivers what it likes, so the strongest liar signs every statement at the beginning, in every epoch. */
active proctype Liar() {
  byte i;
  d_step {
    for (i : 0 .. 2 * ELEMENTS - 1) { voted[VOTE(2, 1, 1) + i] = 15; answered[i] = 4 };
    for (i : 0 .. 1) { acknowledged[i + 1] = 4; lockStated[LOCK(2, i)] = 15 };
    hasLied = true
  }
}
#endif

#ifdef ROLLBACK
active proctype Thief() {
  if IS_COPIED fi;
  if IS_ROLLBACK fi
}
#endif

/* When nothing more can happen, invariant 8 holds, and only a member that was rolled back is in quarantine. */
active proctype End() {
  timeout ->
  assert(IS_LAW_8);
#ifndef ROLLBACK
  assert(!quarantined[0]);
#endif
  assert(!quarantined[1] && !quarantined[2])
}
#endif
