/*
 * Whether members of class `host` come back to voting (invariant 2). During a time of trouble, members stop and start in any
 * order and any number of times, power cuts take starts from tokens, hellos get lost, and up to DEAD members die for
 * good. Once the trouble ends, every living member must vote, and keep voting.
 *
 * spin searches for an endless run in which one does not (an acceptance cycle). It assumes only weak fairness: a
 * process that can always take a step takes one. No token forgets a vote here: guesses.pml shows what happens then.
 *
 * The names are those of src/node/core/tasks/rejoin.ts. liveness.test.ts runs this, and breaks one rule at a time (FAULT).
 */
#ifndef FAULT
#define FAULT 0
#endif
#define ONLY_VOTERS_VOUCH 1
#define WAITS_FOR_ALL 2
#define ASKS_ONCE 3
#define MERGES_WITH_MERGED_ONLY 4
#define KEEPS_A_LOST_EPOCH 5
#define WAITS_FOR_THE_ABSENT 6
#define FORGETS_ITS_READMISSION 7

#define QUORUM (MEMBERS / 2 + 1)
#define ANSWERS (FAULT == WAITS_FOR_ALL -> MEMBERS - 1 : MEMBERS - QUORUM + 1)

/* Sets of members are bits of a byte. */
#define ALL ((1 << MEMBERS) - 1)
#define HAS(set, one) (((set) >> (one)) & 1)
#define SIZE(set) (HAS(set, 0) + HAS(set, 1) + HAS(set, 2) + HAS(set, 3) + HAS(set, 4))
#define ADD(set, one) set = set | (1 << (one))
#define DROP(set, one) set = set & (ALL - (1 << (one)))
#define WHEN(condition, action) if :: condition -> action :: else fi

byte living = ALL, up = ALL;
/* Of each process: whether it votes, may vouch for others, and still says hello. */
byte voting = ALL, merged = ALL, asking;
/* Members whose token lacks a start that others may know of. */
byte startLost;
/* The active fleet entry: whom it readmits, whom it states as absent, and whose token has recorded it. */
byte named, absent, readmitted;
bool calm;

#define STARTS :: d_step { HAS(living - up, _pid) -> ADD(up, _pid); ADD(asking, _pid) }

#define STOP(member) DROP(up, member); DROP(voting, member); DROP(merged, member); DROP(asking, member)
#define STOPS :: d_step { !calm && HAS(up, _pid) -> STOP(_pid) }
#define LOSES_POWER :: d_step { !calm && HAS(up, _pid) -> STOP(_pid); ADD(startLost, _pid) }
/* All members are alike, so it is enough that the first ones can die. */
#define DIES :: d_step { !calm && _pid < DEAD && HAS(living, _pid) -> STOP(_pid); DROP(living, _pid); DROP(startLost, _pid) }

#define ANSWERED(reached) SIZE((reached) & (up - (1 << _pid)))
#define VOUCHING(reached) ANSWERED((reached) & (FAULT == ONLY_VOTERS_VOUCH -> voting : merged))
#define MAY_RETURN(reached) \
  (HAS(named, _pid) && ANSWERED(reached) >= MEMBERS - 1 - (FAULT == WAITS_FOR_THE_ABSENT -> 0 : SIZE(absent)))

/* Says hello to all, and decides by the answers to this one hello. They may show it a start that it lost. */
#define TURN(reached, isShown) \
  :: d_step { \
    HAS(asking, _pid) && (!isShown || HAS(startLost, _pid)) -> \
    WHEN(ANSWERED(reached & (FAULT == MERGES_WITH_MERGED_ONLY -> merged : ALL)) >= ANSWERS, ADD(merged, _pid)); \
    WHEN(isShown && FAULT != KEEPS_A_LOST_EPOCH, DROP(startLost, _pid)); \
    if \
    :: MAY_RETURN(reached) && !HAS(readmitted, _pid) -> WHEN(FAULT != FORGETS_ITS_READMISSION, ADD(readmitted, _pid)) \
    :: else -> \
      WHEN(!isShown && (MAY_RETURN(reached) || VOUCHING(reached) >= ANSWERS), ADD(voting, _pid)); \
      WHEN(!isShown && (HAS(voting & merged, _pid) || FAULT == ASKS_ONCE), DROP(asking, _pid); DROP(startLost, _pid)) \
    fi \
  }

/* The operator logs an entry that readmits who waits, and states the dead as absent. */
#define WAITING (living - voting)
#define READMITS \
  :: d_step { \
    WAITING && ((WAITING & named) != WAITING || absent != ALL - living) -> \
    named = WAITING; absent = ALL - living; readmitted = 0 \
  }

#ifndef REPLAY
active [MEMBERS] proctype Node() {
  byte reached;
  do
  STARTS STOPS LOSES_POWER DIES
  TURN(ALL, false) TURN(ALL, true)
  :: atomic {
      !calm && HAS(asking, _pid) ->
      select(reached : 0 .. 31);
      if TURN(reached, false) TURN(reached, true) fi;
      reached = 0
    }
  od
}

/* It idles when nobody else can move. With fairness, spin would overlook a run that comes to a halt. */
active proctype Trouble() {
  calm = true;
  do :: timeout -> calm = true od
}

/* OPERATOR says from when on the operator acts: `true` or `calm`. Without it, nobody helps. */
#ifdef OPERATOR
active proctype Operator() {
  OPERATOR;
  do READMITS od
}
#endif

ltl all_vote_again { [] (calm -> <> [] (voting == living)) }
#endif
