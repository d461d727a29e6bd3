/**
 * The process that makes one token and its keys for a ceremony. It is a separate process, because SoftHSM and
 * some vendors' modules read from the environment, once per process, where their tokens are.
 * remote-token.ts starts it and gets only facts: no handle, PIN or secret leaves this process. PINs come
 * from a file, or through the process's own channel, which no other process sees.
 */
import { createHash } from 'node:crypto';
import { createReadStream, existsSync, readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { readSecret } from '#platform/system';
import {
  assert,
  type Code,
  type Evidence,
  fail,
  fromBase64url,
  HoldfastError,
  Secret,
  toBase64url,
} from '#protocol/base';
import type { PinId } from '../pin/shares.ts';
import { type Claims, isUnknown, requireClaimable } from '../pkcs11/claims.ts';
import { asRefusal } from '../pkcs11/failure.ts';
import { type KeyFacts } from '../pkcs11/keys.ts';
import { type CallHook } from '../pkcs11/pkcs11.ts';
import { type KeySpec } from '../pkcs11/roles.ts';
import { adoptToken, changesPins } from './adopt.ts';
import { changePin } from './change-pin.ts';
import { type Creation, initialiseToken, openCreation, readSlotInfo, type SlotConfig } from './creation.ts';
import { drillSpare } from './drill.ts';
import type { Targets } from './misuse.ts';
import type { Facts } from './remote-token.ts';

export interface CreationSlot extends SlotConfig {
  readonly profile?: string;
  /** What the ceremony's parameters say of the token, in place of what follows from its name. */
  readonly claims?: Claims;
}

/** The PIN, or a file whose first line is the PIN. */
export type Pin = { readonly pin: string } | { readonly file: string };

export type TokenRequest =
  | { readonly op: 'look'; readonly slot: CreationSlot }
  | { readonly op: 'initialise'; readonly slot: CreationSlot; readonly soPin: Pin; readonly pin: Pin }
  | { readonly op: 'adopt'; readonly slot: CreationSlot; readonly old: Pin; readonly pin: Pin }
  | {
      readonly op: 'changePin';
      readonly slot: CreationSlot;
      readonly whose: PinId['pin'];
      readonly pin: Pin;
      readonly old: Pin | undefined;
    }
  | { readonly op: 'open' | 'changesPins'; readonly slot: CreationSlot; readonly pin: Pin }
  | {
      readonly op:
        | 'probe'
        | 'describe'
        | 'readPages'
        | 'destroyData'
        | 'readSpareMark'
        | 'destroySpareMark'
        | 'probeCopies';
    }
  | { readonly op: 'drill'; readonly slot: CreationSlot; readonly pin: Pin; readonly file: string }
  | { readonly op: 'writeSpareMark'; readonly keys: Uint8Array }
  | { readonly op: 'tryMisuse'; readonly targets?: Targets }
  | { readonly op: 'createKey' | 'readKey' | 'destroyKey'; readonly spec: KeySpec }
  | { readonly op: 'sign'; readonly spec: KeySpec; readonly bytes: string }
  | { readonly op: 'createPages'; readonly pages: number };

export interface Failure {
  readonly code?: Code;
  readonly message: string;
  readonly evidence: Evidence;
}

/** The response to one request. `calls` lists every PKCS#11 call that was made for it. */
export type TokenResponse = ({ readonly facts: Facts | undefined } | { readonly failure: Failure }) & {
  readonly calls: readonly string[];
};

let creation: Creation | undefined;
let claims: Claims | undefined;
let calls: string[] = [];
const hook: CallHook = (call, describeArgs) => {
  const args = describeArgs();
  calls.push(args === '' ? call : `${call} ${args}`);
};

process.on('message', (request: TokenRequest) => {
  calls = [];
  void handle(request).then((response) => process.send?.(response));
});
process.on('disconnect', () => process.exit());

async function handle(request: TokenRequest): Promise<TokenResponse> {
  try {
    return { facts: await dispatch(request), calls };
  } catch (error) {
    const refused = asRefusal(error);
    if (!(refused instanceof HoldfastError))
      return { failure: { message: String(refused), evidence: {} }, calls };
    return { failure: { code: refused.code, message: refused.message, evidence: refused.evidence }, calls };
  }
}

function dispatch(request: TokenRequest): Facts | Promise<Facts> | undefined {
  switch (request.op) {
    case 'look':
      return readSlot(request.slot);
    case 'changesPins':
      return { changes: changesPins({ ...request.slot, pin: readPin(request.pin) }, hook) };
    case 'initialise':
      initialiseToken(request.slot, readPin(request.soPin), readPin(request.pin), hook);
      return undefined;
    case 'adopt':
      adoptToken({ ...request.slot, pin: readPin(request.old) }, readPin(request.pin), hook);
      return undefined;
    case 'changePin': {
      const { slot, pin, whose, old } = request;
      changePin({ ...slot, pin: readPin(pin) }, whose, old && readPin(old), hook);
      return undefined;
    }
    case 'drill':
      return drill(request.slot, request.pin, request.file);
    case 'open':
      creation = openCreation({ ...request.slot, pin: readPin(request.pin) }, hook);
      claims = request.slot.claims;
      return undefined;
    default:
      assert(creation !== undefined, 'the token is opened first');
      return dispatchLoggedIn(creation, request);
  }
}

function dispatchLoggedIn(
  token: Creation,
  request: Exclude<TokenRequest, { readonly slot: CreationSlot }>,
): Facts | undefined {
  switch (request.op) {
    case 'probe':
      return probeToken(token);
    case 'describe':
      return describeToken(token);
    case 'createKey':
      token.createKey(request.spec);
      return undefined;
    case 'readKey':
      return token.has(request.spec) ? keyFacts(token.readBack(request.spec)) : undefined;
    case 'destroyKey':
      token.destroyKey(request.spec);
      return undefined;
    case 'destroyData':
      token.destroyData();
      return undefined;
    case 'sign':
      return { signature: toBase64url(token.sign(request.spec, fromBase64url(request.bytes))) };
    case 'createPages':
      token.createPages(request.pages);
      return undefined;
    case 'probeCopies':
      token.probeCopies();
      return undefined;
    case 'readSpareMark': {
      const keys = token.readSpareMark();
      return keys && { keys: toBase64url(keys) };
    }
    case 'writeSpareMark':
      token.writeSpareMark(request.keys);
      return undefined;
    case 'destroySpareMark':
      token.destroySpareMark();
      return undefined;
    case 'readPages':
      return pagesFacts(token);
    case 'tryMisuse':
      return misuseFacts(token, request.targets);
  }
}

async function drill(slot: CreationSlot, pin: Pin, file: string): Promise<Facts> {
  if (!existsSync(file))
    fail('missing', `there is no ${file}: make it with "holdfast node export-copies" at another node`);
  // A file can be larger than a string.
  async function* lines() {
    yield* createInterface({ input: createReadStream(file) });
  }
  const { slot: _, ...token } = slot;
  return { ...(await drillSpare({ ...token, pin: readPin(pin) }, lines(), hook)) };
}

function readPin(from: Pin): Secret<string> {
  return new Secret('pin' in from ? from.pin : readSecret(from.file, 'the PIN file'));
}

/** Refuses a false claim before anything is done to the token. */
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

/** Also reports how the HSM opens shares, found out by trying it. */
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
  const refused = attempts
    .filter((attempt) => attempt.refused)
    .map(({ attempt, answer: handle }) => `${attempt}: ${handle}`);
  return { refused, open: attempts.filter((attempt) => !attempt.refused).map(({ attempt }) => attempt) };
}
