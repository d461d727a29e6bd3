/**
 * Makes one token and its keys for a ceremony. Each token has a process of its own, because SoftHSM and
 * some vendors' modules read from the environment, once per process, where their tokens are.
 * remote-token.ts starts it and gets only facts: no handle, PIN or secret leaves this process. PINs come
 * from a file, or through the process's own channel, which no other process sees.
 */
import { createHash } from 'node:crypto';
import { createReadStream, existsSync, readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { readSecret, serve } from '#platform/system';
import { assert, fail, Secret, toBase64url } from '#protocol/base';
import type { PinId } from '../pin/shares.ts';
import { asRefusal } from '../pkcs11/binding/failure.ts';
import type { CallHook } from '../pkcs11/binding/pkcs11.ts';
import { type Claims, isUnknown, requireClaimable } from '../pkcs11/capabilities/claims.ts';
import { parentSocket } from '../pkcs11/isolation/parent-socket.ts';
import type { KeyFacts } from '../pkcs11/keys/keys.ts';
import type { KeySpec } from '../pkcs11/keys/roles.ts';
import { adoptToken, changesPins, clearForAdoption } from './adopt.ts';
import { changePin } from './change-pin.ts';
import { tryWrongPin } from './check/login.ts';
import { findSlotProblems } from './check/slot-problems.ts';
import { type Creation, openCreation } from './creation.ts';
import { drillSpare } from './drill.ts';
import { beginDrill, type DrillFeed } from './drill-snapshot.ts';
import type { Facts } from './facts.ts';
import { inSession } from './in-session.ts';
import type { Misuse, Targets } from './misuse.ts';
import { finishInitialisation, initialiseToken, readSlotInfo, type SlotConfig } from './slot.ts';

export interface CreationSlot extends SlotConfig {
  readonly profile?: string;
  /** The claims from the ceremony's parameters. They replace those that follow from the token's model. */
  readonly claims?: Claims;
  /** Makes only temporary objects (trial-session.ts). */
  readonly isTrial?: boolean;
}

/** The PIN, or a file whose first line is the PIN. */
export type Pin = { readonly pin: string } | { readonly file: string };

let creation: Creation | undefined;
let feed: DrillFeed | undefined;
let claims: Claims | undefined;
const calls: string[] = [];
const hook: CallHook = (call, describeArgs) => {
  const args = describeArgs();
  calls.push(args === '' ? call : `${call} ${args}`);
};

function opened(): Creation {
  assert(creation !== undefined, 'the token is opened first');
  return creation;
}

const api = {
  readSlot,
  drill,
  beginDrill({ slot: _, ...token }: CreationSlot, pin: Pin): void {
    feed = beginDrill({ ...token, pin: readPin(pin) });
  },
  feedDrill: (lines: readonly string[]) =>
    feed?.(lines) ?? fail('superseded', 'the drill was interrupted: begin it again'),
  changesPins: (slot: CreationSlot, pin: Pin): boolean => changesPins({ ...slot, pin: readPin(pin) }, hook),
  initialise: (slot: CreationSlot, soPin: Pin, pin: Pin): void =>
    void initialiseToken(slot, readPin(soPin), readPin(pin), hook),
  finishInitialisation: (slot: CreationSlot, soPin: Pin, pin: Pin): void =>
    finishInitialisation(slot, readPin(soPin), readPin(pin), hook),
  findSlotProblems,
  clearForAdoption: ({ slot: _, ...token }: CreationSlot, pin: Pin): string[] =>
    inSession({ ...token, pin: readPin(pin) }, clearForAdoption),
  tryWrongPin: ({ slot: _, ...token }: CreationSlot, pin: Pin) =>
    tryWrongPin({ ...token, pin: readPin(pin) }),
  adopt: (slot: CreationSlot, old: Pin, pin: Pin): void =>
    void adoptToken({ ...slot, pin: readPin(old) }, readPin(pin), hook),
  changePin: (slot: CreationSlot, whose: PinId['pin'], pin: Pin, old: Pin | undefined): void =>
    void changePin({ ...slot, pin: readPin(pin) }, whose, old && readPin(old), hook),
  open(slot: CreationSlot, pin: Pin): void {
    creation = openCreation({ ...slot, pin: readPin(pin) }, hook);
    claims = slot.claims;
  },
  // The remaining operations need an open token. `void` discards results, so that no handle leaves this process.
  probe: (): Facts => probeToken(opened()),
  listLacking: (): string[] => opened().listLacking(),
  describe: (): Facts => describeToken(opened()),
  createKey: (spec: KeySpec): void => void opened().createKey(spec),
  readKey: (spec: KeySpec): Facts | undefined =>
    opened().has(spec) ? keyFacts(opened().readBack(spec)) : undefined,
  destroyKey: (spec: KeySpec): void => void opened().destroyKey(spec),
  destroyData: (): void => void opened().destroyData(),
  sign: (spec: KeySpec, bytes: Uint8Array): Uint8Array => opened().sign(spec, bytes),
  createPages: (pages?: number, accounts?: number): void => void opened().createPages(pages, accounts),
  probeCopies: (): void => void opened().probeCopies(),
  readSpareMark: (): Uint8Array | undefined => opened().readSpareMark(),
  writeSpareMark: (keys: Uint8Array): void => void opened().writeSpareMark(keys),
  destroySpareMark: (): void => void opened().destroySpareMark(),
  readPages: (): Facts | undefined => pagesFacts(opened()),
  tryMisuse: (targets?: Targets): Facts => misuseFacts(opened(), targets),
};
export type TokenApi = typeof api;

/** Before each answer, it reports every PKCS#11 call that was made for it. */
const reportCalls: (made: readonly string[]) => void = serve(parentSocket(), api, async (work) => {
  try {
    return await work();
  } catch (error) {
    throw asRefusal(error);
  } finally {
    reportCalls(calls.splice(0));
  }
});

async function drill(slot: CreationSlot, pin: Pin, file: string): Promise<Facts> {
  if (!existsSync(file))
    fail(
      'missing',
      `there is no ${file}: make it with "holdfast node export-copies --config /etc/holdfast/node.json --out FILE" at another node`,
    );
  // Stream the lines, because the file can be larger than the longest possible string.
  async function* lines() {
    yield* createInterface({ input: createReadStream(file) });
  }
  const { slot: _, ...token } = slot;
  return { ...(await drillSpare({ ...token, pin: readPin(pin) }, lines(), hook)) };
}

function readPin(from: Pin): Secret<string> {
  return new Secret('pin' in from ? from.pin : readSecret(from.file, 'the PIN file'));
}

/** Reads the token's information. It refuses a false claim before anything is done to the token. */
function readSlot(slot: CreationSlot): Facts {
  const info = readSlotInfo(slot, hook);
  if (slot.claims !== undefined) requireClaimable(info, slot.claims);
  const module = createHash('sha256').update(readFileSync(slot.module)).digest('hex');
  return { ...info, module, ...(slot.claims === undefined && isUnknown(info) && { unknown: true }) };
}

/** Describes the HSM, and counts the objects in it. */
function describeToken(token: Creation): Facts {
  const { profile, model, manufacturer, serial, class: tokenClass, simulated } = token.describe();
  return {
    model,
    manufacturer,
    serial,
    profile: profile.name,
    class: tokenClass,
    simulated,
    ...claims,
    objects: token.objects(),
  };
}

/** Like `describeToken`, and also reports how the HSM opens shares, found out by trying it. */
function probeToken(token: Creation): Facts {
  const { suite } = token.probe();
  const [sealing] = suite.sealings;
  const nonDefault = sealing !== 'aes-cbc' && { sealing };
  return {
    ...describeToken(token),
    wrapping: `0x${suite.wrapping.toString(16)}`,
    points: suite.points,
    ...nonDefault,
  };
}

function keyFacts({ spec, publicKey, attributes }: KeyFacts): Facts {
  return {
    label: spec.label,
    kind: spec.kind,
    ...(publicKey && { publicKey: toBase64url(publicKey) }),
    attributes,
  };
}

function pagesFacts(token: Creation): Facts | undefined {
  const found = token.readBackPages();
  return found && { pages: found.pages, pageBytes: found.pageBytes, sequence: `${found.sequence}` };
}

function misuseFacts(token: Creation, targets?: Targets): Facts {
  const attempts = token.tryMisuse(targets);
  const having = (wanted: Misuse['result']) => attempts.filter(({ result }) => result === wanted);
  const withAnswer = ({ attempt, answer }: Misuse) => `${attempt}: ${answer}`;
  const notTried = having('not-tried').map(withAnswer);
  return {
    refused: having('refused').map(withAnswer),
    open: having('allowed').map(({ attempt }) => attempt),
    ...(notTried.length > 0 && { notTried }),
  };
}
