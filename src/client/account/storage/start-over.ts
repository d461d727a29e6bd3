/** Lets a person who has lost everything start over, at once. Nothing is deleted. */
import { finishReset } from '../actions/finish-reset.ts';
import { turnOn } from '../actions/turn-on.ts';
import { parseKey } from '../actions/typed-key.ts';
import type { StorageContext } from '../context.ts';
import type { Device } from '../device/device.ts';
import { activeKeyIn, keeperOf, lastKeyIn } from '../device/key-list.ts';
import type { FinishResetOptions, FirstMethod } from '../options.ts';
import type { PersonVerifier } from '../person-check.ts';
import { fleetIn } from '../refresh.ts';
import { type ActionResult, NEEDS_PRINTED_KEY, STATE_CHANGED } from '../results.ts';
import { requireListing } from './guards.ts';
import { ABANDONED_MAX, idOf, withoutPendingKeys } from './key-rules.ts';
import { requireStartOverAccepted, USED_KEY } from './new-key.ts';

export async function requestStartOver({ device, reading, sources }: StorageContext): Promise<ActionResult> {
  // A fleet that does not answer may have a key, whose owner has the right to cancel.
  if (sources.fleetError !== undefined && lastKeyIn(device.requireKeys()) === undefined)
    throw sources.fleetError;
  const { currentKey } = device;
  if (reading.isEmpty || (currentKey !== undefined && !currentKey.isExposed)) return STATE_CHANGED;
  await device.noteBeforeChange({ startOverAtMs: reading.resetAtMs ?? device.session.clock() });
  return { kind: 'done', message: 'You can start over now.' };
}

/** Ends a request to start over. It retires the request's key too, whose record may still arrive. */
export async function endStartOver(device: Device): Promise<void> {
  if (device.notes.startOverAtMs === undefined) return;
  await device.updateKeys(withoutPendingKeys);
  await device.note({ startOverAtMs: undefined });
}

export async function withdrawStartOver({ device, reading }: StorageContext): Promise<ActionResult> {
  if (reading.resetAtMs === undefined) return STATE_CHANGED;
  await endStartOver(device);
  return { kind: 'done', message: 'Your reset is withdrawn.' };
}

function isEnded({ device, sources }: StorageContext, key: string): boolean {
  const known = device.requireKeys().find((stored) => stored.key === key);
  return (known?.endedBy ?? requireListing(sources).of(key).marker) !== undefined;
}

/** Turns backups on, or finishes a reset, with recovery methods that the fleet keeps. */
export async function setUpInFleet(
  action: 'turnOn' | 'finishReset',
  context: StorageContext,
  method: FirstMethod,
  options: FinishResetOptions,
  verifier: PersonVerifier,
): Promise<ActionResult> {
  const { device, reading, sources } = context;
  if (!device.session.hasFleet) return NEEDS_PRINTED_KEY;
  const storageDecides = reading.source === 'storage';
  if (storageDecides && !reading.isEmpty && (action === 'turnOn' || reading.resetAtMs === undefined))
    return STATE_CHANGED;
  const fleet = fleetIn(context);
  if (storageDecides && (activeKeyIn(device.requireKeys()) || !fleet.reading.isEmpty))
    return NEEDS_PRINTED_KEY;
  if (storageDecides && !reading.isEmpty) requireStartOverAccepted(options.accept);
  if (options.key !== undefined && isEnded(context, parseKey(options.key))) return USED_KEY;

  await device.updateKeys(withoutPendingKeys);
  const begin = action === 'turnOn' || storageDecides ? turnOn : finishReset;
  const result = await begin(fleet, method, options, verifier);
  if (result.kind !== 'done') return result;
  const listed = sources.listing?.keyIds ?? [];
  await device.updateKeys((keys) =>
    keys.map((stored) => {
      const { key, status } = stored;
      if (key === undefined || status !== 'pending' || keeperOf(stored) !== 'fleet') return stored;
      return { ...stored, abandoned: listed.filter((id) => id !== idOf(key)).slice(0, ABANDONED_MAX) };
    }),
  );
  return result;
}
