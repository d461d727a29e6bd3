/** Cards are read back and can be tested, and drills leave nothing behind. The tests build on each other. */
import { globSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { makeRoleCard } from '../../../src/operator/ceremony/cards/role-card.ts';
import { systemRandom } from '../../../src/protocol/base/ports.ts';
import { type Person, user } from '../../docs/machines.ts';
import { PATIENT, ProcessFleet } from '../../docs/process-fleet.ts';
import { startProvider, WITH_DPOP } from '../../e2e/web/provider.ts';

const folder = mkdtempSync(join(tmpdir(), 'holdfast-drills-'));
const temporary = join(folder, 'tmp');
const fleet = new ProcessFleet(join(folder, 'vault'), [1, 2, 3]);
const { room } = fleet;
const provider = await startProvider({ ...WITH_DPOP, deviceFlow: { enabled: true } });

const DRILL = `TMPDIR=${temporary} holdfast deploy drill`;
const custodians = (): Person => room.inTurn(['Carl', 'Eve'], 'nodes');
const records = (): string[] => globSync('ceremonies/drills/*', { cwd: fleet.home }).sort().map(fleet.read);
const leftovers = (): string[] => globSync('holdfast-snapshot*', { cwd: temporary });

afterAll(async () => {
  await fleet.stop();
  provider.close();
  rmSync(folder, { recursive: true, force: true });
});

describe('cards and drills', { timeout: 300_000 }, () => {
  test('a ceremony deletes each card’s file only after its custodian has read the card back from their own copy', async () => {
    mkdirSync(temporary);
    await fleet.describe(provider.issuer);
    const files = () => globSync(fleet.at('ceremonies/*/custody/*.cards'));
    const readBack: string[] = [];
    const mistakes = [() => files()[0], () => fleet.at('other.cards')];
    writeFileSync(fleet.at('other.cards'), makeRoleCard('x', 'nodes', 'Eve', systemRandom).reveal());
    let question = '';
    const screen = await fleet.type('holdfast deploy ceremony', (shown) => {
      const [, role, name] = /copy back.*role "(.*)", of (.*?)\..*Row 1> $/s.exec(shown) ?? [];
      if (name !== undefined) {
        readBack.push(`${name}: ${role}`);
        expect(files().join()).toContain(`${name.toLowerCase()}-${role}`);
        question = shown;
      }
      if (question === '' || !shown.endsWith('Row 1> ')) return room.person(shown);
      const mistake = mistakes.shift()?.();
      if (mistake !== undefined) return mistake;
      const answer = room.person(question);
      question = '';
      return answer;
    });
    expect(readBack.sort()).toEqual([...room.cards.keys()].sort());
    expect(readBack).toHaveLength(6);
    expect(screen).toMatch(/use your own copy.*not the card for the role "\w+" that Carl/s);
    expect(files()).toEqual([]);
  });

  test('"custodian check" accepts a typed card or a card file, and refuses a card that belongs to no share file', async () => {
    expect(await fleet.type('holdfast custodian check', room.custodian('Eve', 'nodes'))).toMatch(
      /The card of Eve for the role "nodes" works.*node-3-spare-1/,
    );
    writeFileSync(fleet.at('eve.cards'), room.cards.get('Eve: release')!);
    const byPath: Person = (shown) => (shown.endsWith('Row 1> ') ? 'eve.cards' : undefined);
    expect(await fleet.type('holdfast custodian check', byPath)).toContain('"release" works');
    expect(await fleet.try('holdfast custodian check --card-fd 3 3<other.cards')).toEqual({
      code: 1,
      screen: expect.stringContaining('none of these share files is for it'),
    });
  });

  test('a drill of a fleet without keys records nothing', async () => {
    await fleet.install();
    await fleet.untilReady();
    await expect
      .poll(() => fleet.try(DRILL, custodians()), PATIENT)
      .toEqual({ code: 1, screen: expect.stringContaining('This proves nothing') });
    expect(records()).toEqual([]);
    expect((await fleet.try('holdfast doctor')).screen).toContain('last drill of node-1: none');
  });

  test('one command drills every site with two cards, and leaves no snapshot', async () => {
    await fleet.type(
      'mkdir letters && echo Bob >letters/1 && holdfast setup --profile clients/profile.json',
      user(),
    );
    await fleet.type('holdfast backup letters --to backups', user());
    await expect.poll(() => fleet.try(DRILL, custodians()), PATIENT).toMatchObject({ code: 0 });
    expect(fleet.screen.match(/The next custodian/g)).toHaveLength(2);
    // The first backup at a terminal has made a recovery code beside the passcode.
    expect(fleet.screen.match(/opens 2 of 2 shares.*?The drill is recorded/gs)).toHaveLength(3);
    expect(leftovers()).toEqual([]);
    const { screen } = await fleet.try('holdfast doctor');
    expect(screen).toMatch(/last snapshot for all spares: none.*last drill of node-3: 20/s);
  });

  test('a drill that is interrupted leaves no snapshot, and keeps the last result', async () => {
    const before = records();
    const whileAsking = await fleet.try(DRILL, (shown) => {
      if (!shown.endsWith('Row 1> ')) return undefined;
      expect(leftovers()).toEqual([]);
      return '\x03';
    });
    expect(whileAsking.code).toBe(130);
    expect(leftovers()).toEqual([]);
    expect(records()).toEqual(before);
  });

  test('a drill tests the other spares if one is dead, and keeps a snapshot that it was given', async () => {
    await fleet.type('holdfast deploy snapshot monday.snapshot');
    const tokens = fleet.at('ceremonies/1-deployment/node-1-spare-1/tokens');
    renameSync(tokens, `${tokens}.moved`);
    mkdirSync(tokens);
    const { code, screen } = await fleet.try(`${DRILL} monday.snapshot`, custodians());
    expect(code).toBe(1);
    expect(screen).toMatch(/node-1-spare-1 is not there.*node-2.*node-3.*Now delete monday.snapshot/s);
    expect(records().map(Boolean)).toEqual([false, true, true]);
    expect(fleet.read('monday.snapshot')).not.toBe('');
  });

  test('a card that a later ceremony has replaced fails its test', async () => {
    await fleet.type('holdfast deploy custody release', room.person);
    const { code, screen } = await fleet.try(
      'holdfast custodian check',
      room.custodian('Eve', 'release', room.oldCards),
    );
    expect([code, screen]).toEqual([1, expect.stringContaining('a later ceremony has replaced')]);
    await fleet.type('holdfast custodian check', room.custodian('Eve', 'release'));
  });
});
