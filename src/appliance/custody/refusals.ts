/** The reasons for which the state machine refuses an event. Each check has a test that fails if it is removed. */
import { type Evidence, fail } from '#protocol/base';

export const REFUSALS = {
  occupied: 'this appliance holds a token already',
  foreignState: 'this image did not make the state of this token',
  complete: 'this token is complete',
  otherSealedPolicy: 'this token is bound to another sealed policy',
  notFirstToken: 'only a first token of the fleet gets a spare without a wait',
  unusablePolicy: 'the policy needs as many different cosigners as its threshold',
  adopted: 'this token has a sealed policy already',
  onTrial: 'an upgrade of this host is unfinished',
  otherWitness: 'the root is not signed by the witness to which this token is bound',
  noStandby: 'the sealed policy names no standby witness',
  formerWitness: 'a standby witness takes over only once: it needs new keys',
  notReplaced:
    'too few of the sealed cosigners have replaced the witness by the sealed standby, after a silence of the whole waiting time',
  otherLabel: 'the settings are for another token than this appliance holds',
  otherEntry: 'this token is bound to another fleet entry',
  noCosigner: 'TPM custody needs a cosigner: transparency.minCosigners',
  otherClass: 'the succession file gives this token a class that its ceremony did not',
  stopped: 'this token was replaced or retired, and runs no node any more',
  notStopped: 'this token may still run a node, so its counters stay',
  staleNonce: 'the nonce has expired: run the command again',
  oldRoot: 'this host has seen a later root',
  unsignedHead: "the witness's log did not sign this head",
  staleHead: 'the witness signed this head for another nonce or another change',
  otherLog: 'a checkpoint is of another log than the sealed one',
  behindPosition: 'the log does not extend what this host has seen of it',
  notInLog: 'an entry is not at its place in the log',
  notListed: 'an entry does not list this change as waiting',
  beforeListing: 'a checkpoint is from before the change was listed',
  otherHistory: 'a checkpoint is of another history than the head',
  witnessWait:
    'by the witness\'s clock, the change has not waited long enough in the log: later, run "holdfast operator refresh --config operator.json"',
  cosignerWait:
    'by the clocks of the sealed cosigners, the change has not waited long enough in the log: later, run "holdfast operator refresh --config operator.json"',
  formerImage: 'this host has left that image, and never returns to it',
  notAdmitted: 'this image has not waited in the log',
  staleAdmission: 'the image passed the gate too long ago: run the command again',
  firmwareUpdate: 'a firmware update of this host is unfinished: holdfast appliance firmware TOKEN --key KEY',
  firmwareNotAdmitted: 'this firmware has not waited in the log',
  otherFirmware: 'this host does not run that firmware',
  staleChallenge: "the challenge of the spare's TPM has expired: run the command again",
  oldPolicy: 'the policy does not follow the sealed one',
  otherVendor: "no vendor in the sealed policy has certified the spare's TPM",
  spareImage: "the spare's host runs another image than this one",
  spareState: "the spare's image has not made its whole state, or has been upgraded since",
  spareFixedPolicy: 'the spare is bound to another sealed policy',
  sparePolicy: 'the spare has another sealed policy',
  spareUsed: 'the spare is stopped, or has a spare of its own',
  spareAccess: 'the spare has residual access that this token has not',
  secondSpare: 'the token has certified a spare already',
  otherSpare: 'the spare to withdraw is not the one that this token has',
  withdrawalsUsed: 'this token has withdrawn as many spares as a site may',
  noReplacement: 'this replacement of the spare has not waited in the log',
  withdrawnSpare: 'this token has withdrawn that spare',
  noTakeover: 'no later token of this node has signed this takeover',
  sharesLacking: 'no successor has proven that it opens every share',
  notDestroyed: 'the sealing key is not destroyed yet',
} as const;
export type Refusal = keyof typeof REFUSALS;

/** The refusals that concern an image. They have the code `release-refused`. */
const OF_RELEASE: readonly Refusal[] = [
  'notListed',
  'witnessWait',
  'cosignerWait',
  'formerImage',
  'notAdmitted',
];

/** @throws `not-allowed` or `release-refused` */
export function refuseUnless(holds: boolean, rule: Refusal, evidence: Evidence = {}): asserts holds {
  if (!holds) fail(OF_RELEASE.includes(rule) ? 'release-refused' : 'not-allowed', REFUSALS[rule], evidence);
}
