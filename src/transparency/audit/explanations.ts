/**
 * Explains each check in plain sentences: what it means, and what it does not prove. The page and `--explain`
 * show this. Every name of a finding must be here, which test/transparency/audit/explanations.test.ts checks.
 */
import type { CheckName } from '#protocol/trust';

/** The explanation of a finding. */
export interface Meaning {
  readonly means: string;
  readonly provesNot: string;
}

const CHECKS: Readonly<Record<CheckName, Meaning>> = {
  'bundle-form': {
    means: 'The bundle is well formed, and can be read in one way only.',
    provesNot: 'Anything about who made it.',
  },
  roots: {
    means:
      'The root, which lists who may sign what, is the one that you trust, or follows from it by signatures of both the operator and the witness.',
    provesNot: 'That you got your first root from somebody honest: you supplied it.',
  },
  'entry-form': {
    means: 'The fleet entry can be read in one way only, and its ids are computed from the keys in it.',
    provesNot: 'Anything about who made it.',
  },
  namespace: {
    means: 'The entry belongs to the deployment that you asked about, not to another one.',
    provesNot: 'That this deployment is the one you want.',
  },
  release: {
    means: 'Enough entry-signing keys of the operator signed this entry.',
    provesNot: 'That the operator is honest: the checks below do not depend on it.',
  },
  nodes: {
    means:
      'Each node signed, with the key in its security module, that the entry describes it correctly: nobody put another key in place of its own.',
    provesNot: 'That the security module is a good one, or that its node runs honest code.',
  },
  inclusion: {
    means: 'The entry is in a public log that can only grow, so what you see is what everybody can see.',
    provesNot: 'That everybody is shown the same log: for that, compare with others.',
  },
  witness: {
    means:
      'The witness that the root names checked the entry by its published rules before it let it into the log.',
    provesNot: 'That it looked with care, or who runs it.',
  },
  operator: {
    means:
      'The operator checked that every entry in the log is its own: an entry made with stolen keys would have shown.',
    provesNot: 'That the operator is honest.',
  },
  'third-parties': {
    means: 'These cosigners, which the root names, saw that this log only grew.',
    provesNot:
      'Who runs them: compare their keys with those that they publish. Cosigners do not check what the entries say.',
  },
  sequence: {
    means: 'You are not shown an older entry than you saw before.',
    provesNot: 'Anything on your first check: there is nothing to compare with yet.',
  },
  'log-forward': {
    means: 'The log did not shrink or change since you saw it last.',
    provesNot: 'Anything on your first check.',
  },
  validity: {
    means: 'The entry is valid now.',
    provesNot: 'That there is no newer one: see freshness.',
  },
  freshness: {
    means: 'Every required party cosigned the log within the last two weeks, and knew of no newer entry.',
    provesNot: 'That nothing changed in these two weeks.',
  },
  fleet: {
    means: 'There is a fleet that takes new backup keys.',
    provesNot: 'That its nodes answer: ask them (--live).',
  },
  spread: {
    means:
      'By the names in the entry, no single region has enough nodes to open anything. Neither has a single operator, unless the root allows that.',
    provesNot: 'That different names are different organisations and places: the operator chose them.',
  },
  simulated: {
    means:
      'The entry says whether keys are in real security modules or in software that only looks like one.',
    provesNot: 'That a module is genuine: see its attestation, if the entry names one.',
  },
};

const OTHERS = {
  bundle: { means: 'Whether there is anything to look at.', provesNot: 'Anything else.' },
  views: {
    means: 'The places that you named show the same history.',
    provesNot: 'That others are shown the same: ask from another network, and compare with people you know.',
  },
  newer: {
    means:
      'The nodes have a newer entry than the one that you gave, as after every renewal. It must follow it.',
    provesNot: 'That the changes are harmless: "holdfast log audit --log URL --root root.json" lists them.',
  },
  live: {
    means: 'The node has the key that the entry names, in its token, at this moment, and serves this entry.',
    provesNot: 'That it runs the code it names: only the node itself says so.',
  },
  image: {
    means: "The TPM of the node's enrolled host signed, for our nonce, that it booted a published image.",
    provesNot:
      'That the image has no flaw, or that nobody has the hardware, its firmware or its hypervisor in hand.',
  },
  custody: {
    means:
      "Who keeps the PINs of the fleet's tokens, by the entry. With a node's name: its TPM confirmed that just now.",
    provesNot:
      'That the image has no flaw, that nobody used a PIN before a TPM got it, or that the hosts are the machines that they seem.',
  },
  waiting: {
    means: 'The operator has announced a new image, spare or policy. Each widens who can reach the keys.',
    provesNot: 'That it is harmless. Rebuild an image, and read its source, before the time is over.',
  },
  cosigner: {
    means: 'The checkpoint that this cosigner shows is part of the history that you were shown.',
    provesNot: 'That the cosigner shows everybody the same, or that the entries are true.',
  },
  cosigners: {
    means: 'No cosigner showed a checkpoint of this log, or the audit read a folder and asked none.',
    provesNot: 'That the log hides entries, or that it does not.',
  },
  keeper: {
    means: 'The root says that the operator runs the log.',
    provesNot: 'That a log without this note is run by somebody else.',
  },
  standby: {
    means: 'The root names a standby, which may continue the log if the witness is lost.',
    provesNot: 'That it waits until then. Trust it only as far as you would trust it as the witness.',
  },
  guesses: {
    means:
      'The most guesses at one passcode that the operator can get from these hosts, if it also controls the login.',
    provesNot: 'That the operator tries, or that the bound holds for a host that was broken into.',
  },
  login: {
    means:
      'Whose logins the host accepts, how it delays guesses, and where it sends notices. The operator sets these alone.',
    provesNot: 'That an issuer is honest, that notices arrive, or what the settings were before a change.',
  },
  evidence: {
    means: 'The file is the one that the signed entry names.',
    provesNot: 'That what the file says is true.',
  },
  files: {
    means: 'Nothing of this publication was changed since its list was made.',
    provesNot: 'That the list is the original one: compare its digest with the one in the feed.',
  },
  list: {
    means:
      "The operator's countersigning key signed the list of files, and with it every file published here, including the pages.",
    provesNot:
      'That the statements on the pages are true: other checks cover those. If the list is unsigned, who made it.',
  },
  file: {
    means: 'This file is not what was published.',
    provesNot: 'Who changed it.',
  },
  publications: {
    means: 'Earlier publications are unchanged: each publication names the list of the one before.',
    provesNot: 'That nobody replaced all publications: compare the digests that you kept.',
  },
  publication: {
    means: 'An earlier publication does not match the index, or the publication after it.',
    provesNot: 'Who changed it.',
  },
  transcript: {
    means:
      'The transcript of the ceremony is complete, and the keys of the fleet are those that the ceremony read back from the tokens.',
    provesNot:
      'That the people who signed are who they say: compare their keys. In a fleet for development nobody signed.',
  },
  reading: { means: 'Whether the log could be read, and is well formed.', provesNot: 'Anything else.' },
  checkpoint: {
    means: 'The log itself says that this is its size and content.',
    provesNot: 'That it says the same to others.',
  },
  entry: {
    means: 'Every required key signed this log entry, and it follows from the entry before by the rules.',
    provesNot: 'That anybody checked the evidence it names: check it yourself.',
  },
  tree: {
    means: 'All entries together are exactly what the log signed: none is missing, changed or out of order.',
    provesNot: 'That there is no second log for other people.',
  },
  tiles: {
    means: 'Proofs made from the tiles that the log publishes are correct.',
    provesNot: 'Anything beyond what "tree" does.',
  },
  seen: {
    means: 'The log still holds what it showed you before.',
    provesNot: 'What it shows to others.',
  },
  names: {
    means:
      'The name of the vault, of an operator or of a region has a spelling that can imitate another name.',
    provesNot: 'That anybody means to deceive you, or that the other names are genuine.',
  },
  tokens: {
    means:
      'Each spare was certified by the token before it. A token that counts as destroyed signed that after a ceremony or its host had destroyed its sealing key.',
    provesNot: 'That the ceremony was honest: read its transcript. Nor that a spare still works.',
  },
  readmission: {
    means:
      'The operator let nodes vote again although too few others could vouch for their counts of guesses.',
    provesNot:
      'That a token was rolled back. Nor that this is the only readmission: "holdfast log audit --log URL --root root.json" lists all.',
  },
  mirror: {
    means: 'A copy kept elsewhere shows the same history.',
    provesNot: 'Who keeps the copy.',
  },
} as const satisfies Record<string, Meaning>;

const MEANINGS: Readonly<Record<string, Meaning>> = { ...CHECKS, ...OTHERS };

/**
 * Explains a finding: what it means, and what it does not prove.
 * @param name the name of the finding, such as `witness` or `live node-1`
 * @returns undefined for an unknown name
 * @example
 * for (const { name } of findings) console.log(meaningOf(name)?.means);
 */
export function meaningOf(name: string): Meaning | undefined {
  return MEANINGS[name.split(' ')[0] ?? ''];
}
