/**
 * The person who owns the account, with several devices. They deposit, replace, recover, mistype, delete and
 * object.
 */
import type { Id } from '../../src/protocol/base/bytes.ts';
import { type Authority, deposit } from '../../src/protocol/quorum/client/deposit.ts';
import type { ClientMachine } from '../../src/protocol/quorum/client/effects.ts';
import { pushActivation, pushConfirmation } from '../../src/protocol/quorum/client/resend.ts';
import { type SlotAddress, slotId } from '../../src/protocol/registration/slot.ts';
import { object } from './cancellation.ts';
import type { SigningKey } from './cryptography.ts';
import { Device, type Intent, type Outcome } from './device.ts';
import { spellOutcome } from './finish.ts';
import type { Simulation } from './simulation.ts';

export class Owner {
  readonly name: string;
  readonly place: SlotAddress;
  readonly devices: readonly Device[];
  /** The owner key, if the devices keep it. */
  readonly kept: SigningKey | undefined;
  readonly #simulation: Simulation;
  /** All passcodes that were ever set, the latest last. An unfinished change may or may not have happened. */
  readonly passcodes: string[] = [];
  /** The digests that a quorum acknowledged to a device. */
  readonly acknowledged: Id[] = [];
  #authority: Authority | undefined;

  /** @param place that of a passcode, or of a code or passkey, which a device with the owner key adds */
  constructor(simulation: Simulation, name: string, place: SlotAddress, devices: number) {
    this.#simulation = simulation;
    this.name = name;
    this.place = place;
    const what = place.method.kind === 'passcode' ? 'device' : place.method.kind.replace('recovery-', '');
    this.devices = Array.from(
      { length: devices },
      (_, i) => new Device(simulation, name, `${name}'s ${what} ${i + 1}`, place),
    );
    this.kept = place.method.kind === 'passcode' ? undefined : simulation.keys.make(`owner ${name}`);
  }

  get slot(): Id {
    return slotId(this.place);
  }

  live(): void {
    for (const device of this.devices) this.#next(device);
  }

  #next(device: Device): void {
    const { world, activity } = this.#simulation;
    world.after(world.chance.between(200, activity.ownerPauseMs), () => {
      if (this.#simulation.quiet) return;
      this.#act(device, () => this.#next(device));
    });
  }

  #act(device: Device, done: () => void): void {
    const { world, eventLog, activity } = this.#simulation;
    // Until something was acknowledged there is little else to do.
    const begins =
      this.acknowledged.length === 0 && (this.passcodes.length === 0 || world.chance.happens(0.6));
    const what = begins ? 'deposit' : world.chance.weighted(activity.owner);
    const intent = (passcode: string, tombstone = false, authorised = false): Intent => ({
      passcode,
      tombstone,
      authorised,
    });
    const then = <T>(
      told: string,
      machine: ClientMachine<T>,
      meant: Intent,
      after: (outcome: Outcome<T>) => void = () => undefined,
    ) => {
      eventLog.tell(device.name, () => `begins: ${told}`);
      device.run(machine, meant, (outcome) => {
        eventLog.tell(device.name, () => `ends: ${told}: ${spellOutcome(outcome)}`);
        eventLog.count(`owner: ${what} ${kindOf(outcome)}`);
        after(outcome);
        done();
      });
    };
    switch (what) {
      case 'deposit': {
        const passcode = this.#newPasscode();
        return this.#deposit(device, then, undefined, intent(passcode, false, this.kept !== undefined));
      }
      case 'replace':
      case 'delete': {
        const authority = this.#authority;
        if (authority === undefined) return this.#recover(device, then, intent);
        const tombstone = what === 'delete';
        const passcode = tombstone ? '' : this.#newPasscode();
        return this.#deposit(device, then, authority, intent(passcode, tombstone, true));
      }
      case 'recover':
        return this.#recover(device, then, intent);
      case 'mistype':
        return then('recovers, mistyped', device.open('mistyped'), intent('mistyped'));
      case 'push':
        return then('pushes', push(device), intent(''));
      case 'cancel': {
        const authority = this.#authority;
        if (authority === undefined) return this.#recover(device, then, intent);
        return then('looks for announcements', object(this.#simulation, device, authority), intent(''));
      }
    }
  }

  #recover(device: Device, then: Then, intent: (passcode: string) => Intent): void {
    const passcode = this.#simulation.world.chance.pick(this.passcodes.slice(-2));
    then(`recovers with ${passcode}`, device.open(passcode), intent(passcode), (outcome) => {
      if ('result' in outcome && outcome.result.kind === 'opened') {
        const { registration, opened } = outcome.result;
        this.#authority = { registration, opened };
      }
    });
  }

  #deposit(device: Device, then: Then, authority: Authority | undefined, meant: Intent): void {
    then(
      meant.tombstone ? 'deletes' : `deposits under ${meant.passcode}`,
      deposit(device.client, { authority, owner: this.kept }),
      meant,
      (outcome) => {
        if ('result' in outcome && outcome.result.kind === 'deposited')
          this.acknowledged.push(...device.finished(outcome.result.generation));
      },
    );
  }

  #newPasscode(): string {
    const passcode = `passcode ${this.passcodes.length + 1}`;
    this.passcodes.push(passcode);
    return passcode;
  }
}

type Then = <T>(
  told: string,
  machine: ClientMachine<T>,
  meant: Intent,
  after?: (outcome: Outcome<T>) => void,
) => void;

function* push(device: Device): ClientMachine<boolean> {
  const confirmed = yield* pushConfirmation(device.client);
  return (yield* pushActivation(device.client)) && confirmed;
}

function kindOf(outcome: Outcome<unknown>): string {
  if ('failed' in outcome) return 'failed';
  const { result } = outcome;
  return typeof result === 'object' && result !== null && 'kind' in result ? String(result.kind) : 'done';
}
