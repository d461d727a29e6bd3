/**
 * A worker thread of a token. It uses one PKCS#11 session that nothing else uses. `compute` threads sign,
 * open and evaluate. The only `counters` thread owns the counter store, and tidies its journal when no call
 * waits. The pool in the parent process tells it when to open and close the session.
 */
import { uncompress } from '#platform/openssl';
import { type ErrorData, serve, toErrorData } from '#platform/system';
import { assert, fail, HoldfastError, Secret } from '#protocol/base';
import type { CounterStore } from '../counters/counter-store.ts';
import { LATE_CALL_MS } from '../counters/leftovers.ts';
import { openCounters } from '../counters/open-counters.ts';
import { Pkcs11Storage } from '../counters/token-objects.ts';
import { asDiskRefusal } from '../counters/tree/disk.ts';
import { asRefusal } from './binding/failure.ts';
import { findToken } from './binding/find.ts';
import { withRole } from './binding/object-roles.ts';
import { type Handle, HsmError, Module, P11, Session, unpadded } from './binding/pkcs11.ts';
import { chooseProfile, probeToken } from './capabilities/probe.ts';
import { look } from './capabilities/public-keys.ts';
import { parentSocket } from './isolation/parent-socket.ts';
import { readValues, writeValue } from './keys/data-objects.ts';
import { findKey, publicKey, readBack } from './keys/keys.ts';
import { type KeySpec, NODE_KEYS } from './keys/roles.ts';
import { sign } from './keys/sign.ts';
import type {
  Call,
  CallOutcome,
  Connected,
  ConnectRequest,
  CounterCall,
  IdleSession,
  Ran,
  Value,
} from './pool/messages.ts';
import { evaluateShare, type Opener, opens } from './shares/client-share.ts';
import { copyShare } from './shares/copy.ts';
import { SoftHsmFolder } from './softhsm/softhsm-folder.ts';

interface Open {
  readonly session: Session;
  readonly shares?: IdleSession['shares'];
  readonly store?: CounterStore;
  /** By label. All sessions of a process share their handles. */
  readonly keys: ReadonlyMap<string, Handle>;
  /** Whether the pool has been told to replace this session. */
  isGone?: true;
}

let open: Open | undefined;
/** The sessions that this thread must close. */
const opened: Session[] = [];
let cleanUpTimer: NodeJS.Timeout | undefined;

const api = { connect, run, disconnect, look, ping: (): void => undefined };
export type ThreadApi = typeof api;

const reportLost = serve<ErrorData>(parentSocket(), api, (work) => {
  setImmediate(compact);
  try {
    return work();
  } catch (error) {
    throw coded(error);
  }
});

function coded(thrown: unknown): HoldfastError {
  const error = asDiskRefusal(asRefusal(thrown));
  if (error instanceof HoldfastError) return error;
  return new HoldfastError('alarm', error instanceof Error ? error.message : 'a thread of the token threw');
}

const refusalOf = (error: unknown): ErrorData => toErrorData(coded(error));

function postpone(cleanUp: () => void): void {
  cleanUpTimer = setTimeout(cleanUp, LATE_CALL_MS);
}

function disconnect(): void {
  clearTimeout(cleanUpTimer);
  const closing = open;
  open = undefined;
  for (const session of opened.splice(0)) closeSession(session);
  closing?.store?.close();
}

/**
 * Opens this thread's sessions. After a failure it leaves closing them to the pool, which calls `disconnect`.
 * Otherwise a close that never returns could hide a refused PIN, which would then be tried again.
 */
function connect(request: ConnectRequest): Connected {
  const { module: path, label, serial, pin, initString, profile, part, reload } = request;
  if (reload) new Module(path, initString).finalize();
  const module = new Module(path, initString);
  const { slot, info } = findToken(module, { label, serial });
  const folder = SoftHsmFolder.find(process.env, unpadded(info.serialNumber));
  folder?.requireSpace();
  const openSession = (): Session => {
    const session = module.openForLogin({ slot, info });
    opened.push(session);
    module.logIn({ slot, info }, session, new Secret(pin));
    return session;
  };
  const session = openSession();
  if (part.role === 'counters') {
    const claim = { ...part.claim, pageBytes: chooseProfile(info, profile).pageBytes, postpone };
    const store = openCounters(new Pkcs11Storage(session, { folder }), part.outside, claim);
    open = { session, store, keys: new Map() };
    return { counters: store.state };
  }
  const findings = part.probes ? probeToken(module, slot, session, info, profile) : undefined;
  const publicKeys = Object.fromEntries(
    part.keys.map((spec) => [spec.label, readBack(session, spec).publicKey ?? publicKey(session, spec)]),
  );
  // Look up the keys now, while nothing is written: a search in one thread of SoftHSM makes C_CreateObject
  // fail in another.
  const used = part.probes ? Object.values(NODE_KEYS) : part.keys;
  const keys = new Map(used.map((spec) => [spec.label, findKey(session, spec)]));
  const sealingKey = publicKeys[NODE_KEYS.sealing.label];
  const shares = findings && sealingKey && { suite: findings.suite, point: uncompress(sealingKey) };
  while (opened.length < part.sessions) openSession();
  const sessions = opened.slice(1).map(({ handle }) => ({ module: path, initString, handle, shares, keys }));
  open = { session, shares, keys };
  return findings === undefined
    ? { publicKeys, sessions }
    : { publicKeys, sessions, findings: { ...findings, profile: findings.profile.name } };
}

/**
 * A session that stays open keeps the whole process logged in. Ignore errors, because a session that the HSM
 * dropped cannot be closed.
 */
function closeSession(session: Session): void {
  try {
    session.close();
  } catch (error) {
    if (!(error instanceof HsmError)) throw error;
  }
}

/** @param next the session to use from now on */
function run(calls: readonly Call[], next?: IdleSession): Ran {
  try {
    if (next !== undefined) {
      open = undefined;
      const session = new Session(new Module(next.module, next.initString), Buffer.from(next.handle));
      const keys = new Map(
        [...next.keys].map(([label, handle]) => [
          label,
          withRole(Buffer.from(handle), { [P11.CKA_LABEL]: label }),
        ]),
      );
      open = { session, shares: next.shares, keys };
    }
    const { store } = open ?? fail('token-unavailable', 'no session with the token');
    const outcomes =
      store === undefined
        ? calls.map((call) => compute(open as Open, call))
        : count(store, calls as readonly CounterCall[]);
    return { outcomes, counters: store?.state, gone: false };
  } catch (error) {
    const refused = refusalOf(error);
    // After a failed write the counter store is unsure of the token's contents. Opening a new session makes it read
    // and verify them again.
    if (open !== undefined) open.isGone = true;
    return { outcomes: calls.map(() => ({ refused })), counters: undefined, gone: true };
  }
}

/** @throws if the session should be replaced */
function compute(at: Open, call: Call): CallOutcome {
  try {
    return { value: computed(at, call) };
  } catch (error) {
    // An `HsmError` here means that the HSM is failing. A client's bad share never causes one
    // (client-share.ts).
    if (error instanceof HsmError) throw error;
    return { refused: refusalOf(error) };
  }
}

const keyOf = ({ session, keys }: Open, spec: KeySpec): Handle =>
  keys.get(spec.label) ?? findKey(session, spec);

function computed(at: Open, call: Call): Value {
  const { session, shares } = at;
  const key = (spec: KeySpec): Handle => keyOf(at, spec);
  if (call.op === 'sign') return sign(session, key(call.spec), call.spec.kind, call.bytes);
  if (call.op === 'kept') return readValues(session, call.name);
  if (call.op === 'keep') {
    writeValue(session, call.name, call.value);
    return true;
  }
  assert(shares !== undefined, 'a thread that opens shares knows how');
  const opener: Opener = { ...shares, session, sealing: key(NODE_KEYS.sealing) };
  if (call.op === 'open') return opens(opener, call.share);
  if (call.op === 'copy') return copyShare(opener, call.share, call.next) ?? false;
  assert(call.op === 'evaluate', 'a compute thread does not count');
  return evaluateShare(opener, call.share, call.element);
}

/** Writes all commits of the batch to the token at once. Reads in the same batch see them. */
function count(store: CounterStore, calls: readonly CounterCall[]): CallOutcome[] {
  const commits = calls.filter((call) => call.op === 'commit');
  const sequences = store.commit(commits);
  if (calls.some((call) => call.op === 'quarantine')) store.quarantine();
  if (calls.some((call) => call.op === 'vouch')) store.vouch();
  for (const call of calls) {
    if (call.op === 'restart') store.restart(call.above);
    if (call.op === 'readmit') store.readmit(call.entry, call.lifts);
    if (call.op === 'endQuarantine') store.endQuarantine();
    if (call.op === 'beginCensus') store.beginCensus(call.census);
  }
  let next = 0;
  return calls.map((call) => {
    if (call.op === 'read') return read(() => store.read(call.slot, call.mac));
    if (call.op === 'list') return read(() => store.list(call.census, call.slots));
    if (call.op === 'unlisted') return read(() => store.unlisted(call.census) ?? false);
    if (call.op === 'restart') return { value: store.state.sequence };
    if (call.op !== 'commit') return { value: true };
    const sequence = sequences[next++];
    assert(sequence !== undefined, 'every commit has its result');
    return sequence instanceof Error ? { refused: refusalOf(sequence) } : { value: sequence };
  });
}

/**
 * Returns an error as this call's outcome only, so that other slots are still served if the disk damaged the
 * counters of one.
 */
function read(value: () => Value): CallOutcome {
  try {
    return { value: value() };
  } catch (error) {
    if (error instanceof HoldfastError) return { refused: toErrorData(error) };
    throw error;
  }
}

/** Compacts the counter store one step at a time, so that a commit never waits for more than one step. */
function compact(): void {
  // Skip compaction in a failed session. It would fail too, and its report could overtake the answer that
  // names the cause.
  if (open?.isGone) return;
  try {
    if (open?.store?.compact() === true) setImmediate(compact);
  } catch (error) {
    // The counter store no longer knows what the token holds.
    reportLost(refusalOf(error));
  }
}
