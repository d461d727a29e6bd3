/*
 * How members replace a registration: vote, activate and restart, in a fleet of three. Two devices of one owner register
 * under the same generation at the same time. spin tries every order of these steps. The network keeps every statement
 * and delivers it to whom it likes, as often as it likes. One token may be rolled back, with its store, to what it was at
 * any earlier time.
 *
 * The names are those of src/protocol/quorum. guesses.pml shows how a member rejoins. Here it reaches both others at once.
 */
#define QUORUM 2

#ifndef FAULT
#define FAULT 0
#endif
#define VOTES_TWICE 1
#define FORGETS_USED_VOTES 2
#define VOTES_BEFORE_IT_ASKED 3
#define REPLACES_ITS_EQUAL 4
#define COUNTS_OLD_ANSWERS 5

#define HAS(set, one) (((set) >> (one)) & 1)
#define SIZE(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2))

/* What is active: the earlier registration, or that of one of the devices. */
#define EARLIER 0
#define FIRST 1
#define SECOND 2

typedef Member {
  /* In the token: whether it voted under the new generation, and what is active here (`active` in the code). */
  bool voted;
  byte inForce;
  /* From a start until the others vouch: no votes. */
  bool asks;
  /* In the store: the members whose votes it saw in a certificate that was used. */
  byte seen
};

Member members[3];
Member kept;
bool quarantined[3];

/* By registration, a bit for each member: all votes that were ever signed, and the acknowledgements of one call. */
byte voted[3];
byte acknowledged[3];

#define ME members[_pid]
#define STANDS(registration) (SIZE(acknowledged[registration]) >= QUORUM)

/* Two devices are never told both that theirs is active. What one was told stays with a quorum, or can still reach it. */
#define TAKEN_BY(other) ((members[0].inForce == (other)) + (members[1].inForce == (other)) + (members[2].inForce == (other)))
#define INVARIANTS \
  assert(!(STANDS(FIRST) && STANDS(SECOND))); \
  assert(!(STANDS(FIRST) && TAKEN_BY(SECOND) >= QUORUM) && !(STANDS(SECOND) && TAKEN_BY(FIRST) >= QUORUM))

#define VOTES_NOW ((!ME.asks || FAULT == VOTES_BEFORE_IT_ASKED) && !quarantined[_pid])

#define VOTES(registration) \
  :: d_step { \
    VOTES_NOW && ME.inForce == EARLIER && (!ME.voted || FAULT == VOTES_TWICE) -> \
    ME.voted = 1; \
    voted[registration] = voted[registration] | (1 << _pid) \
  }

/* Activates with the votes of two members, and remembers that these were used. A member in quarantine does so too. */
#define ACTIVATES(registration, one, other) \
  :: d_step { \
    HAS(voted[registration], one) && HAS(voted[registration], other) && \
    (ME.inForce == EARLIER || ME.inForce == (registration) || FAULT == REPLACES_ITS_EQUAL) -> \
    if \
    :: ME.inForce == EARLIER && FAULT != FORGETS_USED_VOTES -> ME.seen = ME.seen | (1 << (one)) | (1 << (other)) \
    :: else \
    fi; \
    ME.inForce = registration; \
    acknowledged[registration] = acknowledged[registration] | (1 << _pid); \
    INVARIANTS \
  }

#define ACTIVATES_ANY(registration) \
  ACTIVATES(registration, 0, 1) ACTIVATES(registration, 0, 2) ACTIVATES(registration, 1, 2)

/* Exchanges its memory with the others. If that shows a vote that its token does not know, it was rolled back. */
#define REJOINS \
  :: d_step { \
    ME.asks -> \
    members[1].seen = members[1].seen | ME.seen; \
    members[2].seen = members[2].seen | ME.seen; \
    ME.seen = members[1].seen | members[2].seen; \
    if \
    :: !ME.voted && HAS(ME.seen, _pid) -> quarantined[_pid] = 1 \
    :: else \
    fi; \
    ME.asks = 0 \
  }

#define COPY(to, from) to.voted = from.voted; to.inForce = from.inForce; to.asks = from.asks; to.seen = from.seen

/*
 * A device counts the acknowledgements of one call, which lasts 45 seconds at most, and then asks all members again. So
 * it does not count what a member said before it was rolled back. It would be told wrongly if that took less time.
 */
#define ASKS_AGAIN(registration) \
  if \
  :: !STANDS(registration) && FAULT != COUNTS_OLD_ANSWERS -> acknowledged[registration] = acknowledged[registration] & 6 \
  :: else \
  fi

#define IS_COPIED :: d_step { COPY(kept, members[0]) }
#define IS_ROLLBACK :: d_step { COPY(members[0], kept); members[0].asks = 1; ASKS_AGAIN(FIRST); ASKS_AGAIN(SECOND) }

#ifndef REPLAY
active [3] proctype Node() {
end:
  do
  VOTES(FIRST) VOTES(SECOND)
  ACTIVATES_ANY(FIRST) ACTIVATES_ANY(SECOND)
  REJOINS
  od
}

active proctype Thief() {
  if IS_COPIED fi;
  if IS_ROLLBACK fi
}
#endif
