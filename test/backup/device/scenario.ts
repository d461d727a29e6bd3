/** Plays the generated scenarios of an account with the CLI's commands, and checks what its manual promises. */
import { expect } from 'vitest';
import { PASSCODE } from '#protocol/registration';
import { deleteKey } from '../../../src/backup/device/account/delete.ts';
import { adoptKey, exportKey, forgetKey, keepKey } from '../../../src/backup/device/account/key.ts';
import { cancelAnnounced, makeRecoveryCode } from '../../../src/backup/device/account/methods.ts';
import { moveKey } from '../../../src/backup/device/account/move.ts';
import {
  announceReset,
  changePasscode,
  checkPasscode,
  finishReset,
  setPasscode,
} from '../../../src/backup/device/account/passcode.ts';
import { keyOfDigits } from '../../../src/backup/device/account/recipient.ts';
import { rotateKey } from '../../../src/backup/device/account/rotate.ts';
import type { Session } from '../../../src/backup/device/account/session.ts';
import { dismissAlerts, readStatus } from '../../../src/backup/device/account/status.ts';
import type { Unlock } from '../../../src/backup/device/account/unlock.ts';
import { checkKey } from '../../../src/backup/device/backups/key-check.ts';
import { generateKey, HoldfastError } from '../../../src/client/index.ts';
import { toHex } from '../../../src/protocol/base/bytes.ts';
import { type PhoneStep, type Step, steal } from '../../client/backup-account/scenario.ts';
import { DAY_MS, World } from '../../client/backup-account/world.ts';
import { answering, no, Terminal, typing, yes } from './terminal.ts';

/** The command that a person types for each action of an app. */
const COMMANDS = {
  turnOn: 'passcode set --new-key',
  unlock: 'key --adopt',
  'unlock with the printed key': 'passcode set --with-key',
  mistype: 'key with a wrong passcode',
  checkPasscode: 'passcode check',
  changePasscode: 'passcode change',
  addMethod: 'recovery-code generate',
  removeMethod: 'delete --announce',
  cancelPendingChanges: 'cancel',
  requestReset: 'passcode start-over',
  finishReset: 'passcode start-over --finish',
  reportLostDevice: 'rotate',
  finishRotation: 'rotate --finish',
  turnOff: 'delete',
  signOut: 'key --keep or --forget',
  print: 'key',
  refresh: 'move',
} as const;

const GIVES_UP_BACKUPS = ['delete', 'delete --announce', 'passcode start-over --finish'];
const nothing: Unlock = {
  method: PASSCODE,
  ask: () => Promise.reject(new HoldfastError('configuration', 'nothing typed')),
};

export class Scenario {
  readonly world: World;
  readonly log: string[] = [];
  readonly #terminals: readonly Terminal[];
  /** Each backup key by its recipient. */
  readonly #keys = new Map<string, string>();
  /** The keys of the backups that the person has not given up. */
  readonly #used = new Set<string>();
  /** The keys that the person has reported as lost on each device. */
  readonly #reported = new Map<Terminal, readonly string[]>();
  readonly #everKept = new Set<Terminal>();
  #thiefHandle: string | undefined;
  #mayBeDeleted = false;

  constructor(size: 3 | 5) {
    this.world = new World(size);
    this.#terminals = [0, 1, 2].map(() => new Terminal(this.world, this.#keys));
  }

  async play(step: Step): Promise<void> {
    if ('event' in step) {
      this.log.push(step.event);
      this.world.fleet.cause(step);
    } else if ('thief' in step) await this.#steal(step.thief);
    else if ('holder' in step) await this.#refuse(step.holder);
    else await this.#act(step);
  }

  /** Types only the commands that the CLI names, until a backup is made without a warning. */
  async leadToBackup(index: 0 | 1 | 2): Promise<void> {
    const terminal = this.#terminals[index]!;
    this.world.fleet.cause({ event: 'catch up' });
    for (let tries = 0; tries < 20; tries += 1) {
      const { key, risks } = await this.#backUp(terminal);
      if (key !== undefined && risks.length === 0) return;
      const { error } = await this.#type(terminal, await this.#advice(terminal), { choice: 0 });
      if (error) this.world.fleet.memory.advance(8 * DAY_MS);
    }
    expect.fail(`the advice leads to no backup: ${JSON.stringify(terminal.phone.account.state)}`);
  }

  /** Returns the command that `status` names. A person who can open nothing starts over. */
  async #advice(terminal: Terminal): Promise<string> {
    const { value: status } = await terminal.try(readStatus);
    if (status === undefined) return 'cancel';
    const [alert] = status.alerts.filter(({ isUrgent, kind }) => isUrgent || kind === 'fleet-retiring');
    const canUnlock =
      (await this.#way()) !== undefined ||
      !(terminal.phone.account.state.needsUnlock ?? status.screen !== 'on');
    if (status.screen === 'off') return 'passcode set --new-key';
    if (!canUnlock)
      return status.screen.startsWith('reset') ? 'passcode start-over --finish' : 'passcode start-over';
    if (status.screen !== 'on' && !terminal.phone.account.state.needsUnlock) return 'key --adopt';
    if (alert?.actions.includes('dismiss')) return 'status --dismiss';
    const command = alert?.command?.replace(/^holdfast | --recovery-code$/g, '') ?? 'key --adopt';
    // Somebody who has forgotten the passcode of a rotation begins another.
    return command === 'rotate --finish' && !('passcode' in ((await this.#way()) ?? {})) ? 'rotate' : command;
  }

  async #act(step: PhoneStep, isNested = false): Promise<void> {
    const terminal = this.#terminals[step.phone]!;
    const command = step.action === 'offered' ? await this.#advice(terminal) : COMMANDS[step.action];
    const other = step.meanwhile?.phone === step.phone ? undefined : step.meanwhile;
    const thrown: unknown[] = [];
    const meanwhile = async () => other && this.#act(other, true).catch((error) => thrown.push(error));
    await this.#type(terminal, command, step, step.fault && { ...step.fault, meanwhile });
    if (thrown.length > 0) throw thrown[0];
    if (isNested) return;
    await this.#backUp(terminal);
    await this.#expectNoKeyLost();
  }

  async #type(
    terminal: Terminal,
    command: string,
    { choice }: { choice: number },
    fault?: Parameters<Terminal['try']>[1],
  ) {
    const { fleet } = this.world;
    const before = this.#owner();
    const run = await this.#prepare(terminal, command, choice);
    const known = [...this.#keys.values()];
    if (GIVES_UP_BACKUPS.includes(command)) this.#mayBeDeleted = true;
    const wasPending =
      !fault && !fleet.isDegraded && (await (await this.world.stranger()).announced()).length > 0;
    const { error, ...ended } = await terminal.try(run, fault);
    const isDone = 'value' in ended;
    this.log.push(
      `${this.#terminals.indexOf(terminal)}: ${command} ${JSON.stringify(fault) ?? ''} -> ${error?.message.slice(0, 150) ?? (isDone ? 'done' : 'killed')}`,
    );
    // An outage must not undo a report. A kill or a failing store can prevent one.
    const isOutage = error?.code === 'no-quorum' && (fault?.kind ?? 'offline') === 'offline';
    if (command === 'rotate' && isOutage && choice % 2 === 0) this.#reported.set(terminal, known);
    if (fault || fleet.isDegraded) return { error };
    expect(error?.code, 'an undisturbed command reaches the fleet').not.toBe('no-quorum');
    if (command === 'delete --announce' && !wasPending)
      expect(this.#owner(), '--announce always waits').toBe(before);
    const hasUnlocked = command === 'key --adopt' && !this.#everKept.has(terminal);
    if (isDone && (hasUnlocked || command === 'cancel'))
      expect(
        await (await this.world.stranger()).announced(),
        'what others have requested is cancelled',
      ).toEqual([]);
    return { error };
  }

  async #prepare(terminal: Terminal, command: string, choice: number, confirm: () => Promise<void> = yes) {
    const { world } = this;
    const way = await this.#way();
    const how = { ...(way ? answering(way) : nothing), mayUseKept: true };
    const askNew = async () => world.newPasscode();
    const last = way && 'passcode' in way ? typing(way.passcode) : nothing.ask;
    const dialog = { askEarlierCode: async () => undefined, confirmUnopened: confirm, confirmDrop: confirm };
    const printed = world.printed[choice % world.printed.length] ?? generateKey();
    const keeps = (await terminal.home.kept())?.keepsKey;
    const commands: Record<string, (session: Session) => Promise<unknown>> = {
      'passcode set --new-key': (session) => setPasscode(session, askNew, { replace: true, confirm }),
      'passcode set --with-key': (session) =>
        setPasscode(session, askNew, { replace: true, given: keyOfDigits(printed), confirm }),
      'passcode check': (session) => checkPasscode(session, { method: PASSCODE, ask: last }),
      'passcode change': (session) => changePasscode(session, how, askNew),
      'passcode start-over': (session) => announceReset(session, yes),
      'passcode start-over --finish': (session) => finishReset(session, askNew, { confirm }),
      'recovery-code generate': (session) =>
        makeRecoveryCode(session, how, (code) => world.codes.unshift(code), confirm),
      'key --adopt': (session) => adoptKey(session, how),
      'key with a wrong passcode': async (session) =>
        way && 'passcode' in way && exportKey(session, answering({ passcode: `wrong ${generateKey()}` })),
      key: async (session) => world.printed.push(toHex((await exportKey(session, how)).reveal())),
      'key --keep or --forget': (session) => {
        this.#everKept.add(terminal);
        return keeps ? forgetKey(session, confirm) : keepKey(session, how);
      },
      delete: (session) => deleteKey(session, [how]),
      'delete --announce': (session) => deleteKey(session, []),
      cancel: (session) => cancelAnnounced(session, how, () => undefined),
      // Some people repeat the passcode of their last try.
      rotate: (session) =>
        rotateKey(session, {
          ...dialog,
          unlock: how,
          askNew: choice % 2 && world.passcodes[0] ? typing(world.passcodes[0]) : askNew,
        }),
      'rotate --finish': (session) => rotateKey(session, { ...dialog, unlock: undefined, askNew: last }),
      move: (session) => moveKey(session, [how]),
      'status --dismiss': async (session) => dismissAlerts(session, (await readStatus(session)).alerts),
    };
    return commands[command] ?? expect.fail(`the CLI names an unknown command: ${command}`);
  }

  /** The person answers no to a command's question. */
  async #refuse({ phone, choice }: PhoneStep): Promise<void> {
    const terminal = this.#terminals[phone]!;
    const command = ['passcode start-over --finish', 'passcode set --new-key', 'recovery-code generate'][
      choice % 3
    ]!;
    await terminal.try(readStatus);
    const contents = () => this.world.fleet.activeSlots().flatMap(({ content }) => content?.id ?? []);
    const before = contents();
    await terminal.try(await this.#prepare(terminal, command, choice, no));
    this.log.push(`${phone}: ${command}, and says no`);
    expect(contents(), 'without a yes, no method ends').toEqual(expect.arrayContaining(before));
  }

  /** Does what `holdfast backup` does before it encrypts, and checks that against the fleet. */
  async #backUp(terminal: Terminal) {
    const { world } = this;
    const checked = await terminal.run(checkKey);
    const key = checked.key && this.#keys.get(checked.key.header.recipient);
    if (!this.#everKept.has(terminal))
      for (const stored of await terminal.phone.account.ownerKeys())
        expect(stored.isSaved, 'no backup key is saved').toBe(false);
    if (key === undefined) return checked;
    this.#used.add(key);
    if (this.#reported.get(terminal)?.includes(key))
      expect(String(checked.risks), 'no backup under a lost key is silent').toContain('holdfast rotate');
    if (world.fleet.isDegraded) return checked;
    const vault = await world.stranger();
    expect(await vault.checkKey(key), 'backups use the current key').toBe('current');
    if (
      (await world.wayTo(key)) === undefined &&
      !(await terminal.phone.account.keysForRestore()).includes(key)
    )
      expect.fail('nothing opens this backup');
    if ((await vault.announced()).length > 0)
      expect(checked.risks, 'a backup reports each pending change').not.toEqual([]);
    return checked;
  }

  async #expectNoKeyLost(): Promise<void> {
    if (this.#mayBeDeleted || this.world.fleet.isDegraded || this.#used.size === 0) return;
    const key = (await this.#currentKey()) ?? expect.fail('the account has lost its key');
    const earlier = await (await this.world.stranger()).earlierKeys(key);
    expect([key, ...earlier], "the account's key opens all backups").toEqual(
      expect.arrayContaining([...this.#used]),
    );
  }

  #owner(): string | undefined {
    return this.world.fleet.activeSlots().find(({ kind, content }) => kind === 'passcode' && content)?.content
      ?.owner;
  }

  async #currentKey(): Promise<string | undefined> {
    const vault = await this.world.stranger();
    for (const key of [...this.#keys.values()].reverse())
      if ((await vault.checkKey(key)) === 'current') return key;
    return undefined;
  }

  /** Finds a passcode or a code of the person that opens the account now. */
  async #way() {
    try {
      const key = await this.#currentKey();
      const way = key === undefined ? undefined : await this.world.wayTo(key);
      return way && ('passcode' in way || 'recoveryCode' in way) ? way : undefined;
    } catch (error) {
      if (!(error instanceof HoldfastError)) throw error;
      return undefined;
    }
  }

  async #steal(what: Extract<Step, { thief: string }>['thief']): Promise<void> {
    this.log.push(`the thief ${what}`);
    if (what === 'finishes it' && this.#thiefHandle !== undefined) this.#mayBeDeleted = true;
    this.#thiefHandle = (await steal(this.world, what, this.#thiefHandle)).handle;
  }
}
