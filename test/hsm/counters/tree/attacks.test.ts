/**
 * Somebody owns the disk with the counters that are outside of the token, and not the token. Whatever they
 * write there, the store gives counters that it has acknowledged, or refuses. It never takes a slot for new
 * that it has counted.
 */
import { describe, expect, it } from 'vitest';
import { NEW_COUNTERS } from '../../../../src/protocol/quorum/counters.ts';
import { newBank, slot, voted } from '../small.ts';
import { copyOf, TreeSite } from './site.ts';

const SLOTS = 1500;
const all = (n: number) => Array.from({ length: SLOTS }, (_, i) => ({ slot: slot(i), counters: voted(n) }));

/** A site with enough slots for a tree of three levels. All counters are 1, and then 2. */
function used() {
  const site = new TreeSite();
  const store = site.open();
  store.commit(all(1));
  site.open();
  const older = copyOf(site.database);
  site.open().commit(all(2));
  site.open();
  return { site, older };
}

/** Reads all slots again. @returns how many gave the right counters, and how many were refused */
function readAll(site: TreeSite) {
  const store = site.open();
  const counts = { right: 0, refused: 0 };
  for (let i = 0; i < SLOTS; i += 1) {
    try {
      expect(store.read(slot(i))).toEqual(voted(2));
      counts.right += 1;
    } catch (error) {
      expect(error).toMatchObject({ code: 'token-unsuitable' });
      counts.refused += 1;
    }
  }
  return counts;
}

const leaves = (site: TreeSite) =>
  site.database.prepare('SELECT path, node FROM nodes WHERE length(node) <> 512 ORDER BY path').all() as {
    path: number;
    node: Uint8Array;
  }[];
const write = (site: TreeSite, path: number, node: Uint8Array) =>
  site.database.prepare('UPDATE nodes SET node = ? WHERE path = ?').run(node, path);

describe('when an attacker controls the disk with the counters,', () => {
  it('all counters are read if nothing was changed', () => {
    expect(readAll(used().site)).toEqual({ right: SLOTS, refused: 0 });
  });

  it('rolling back the whole disk puts the node into quarantine', () => {
    const { site, older } = used();
    const back = new TreeSite(site.storage, older);
    const { state } = back.open();
    expect(state).toMatchObject({ quarantined: true, slots: SLOTS });
    expect(back.open().state.quarantined).toBe(true);
    expect(back.open().read(slot(1))).toEqual(voted(1));
  });

  it('rolling back, forging, swapping or removing tree nodes makes the node refuse the affected slots', () => {
    const { site, older } = used();
    const [a, b, c, d, e] = leaves(site) as [
      { path: number; node: Uint8Array },
      ...{ path: number; node: Uint8Array }[],
    ];
    const old = older.prepare('SELECT node FROM nodes WHERE path = ?').get(a.path)?.['node'] as Uint8Array;
    expect(old).not.toEqual(a.node);
    write(site, a.path, old);
    const forged = b!.node.slice();
    forged[16 + 3] = 0;
    write(site, b!.path, forged);
    write(site, c!.path, d!.node);
    write(site, d!.path, c!.node);
    site.database.prepare('DELETE FROM nodes WHERE path = ?').run(e!.path);
    const refused = [a, b!, c!, d!, e!].reduce((sum, { node }) => sum + node.length / 41, 0);
    expect(readAll(site)).toEqual({ right: SLOTS - refused, refused });
  });

  it('a write that is appended to the log is dropped', () => {
    const { site } = used();
    const sealed = site.database.prepare('SELECT sealed FROM base').get()?.['sealed'] as Uint8Array;
    const entry = leaves(site)[0]!.node.slice(0, 41);
    entry.fill(0xff, 16, 32);
    site.database.prepare('INSERT INTO log (before, entries) VALUES (?, ?)').run(sealed, entry);
    expect(readAll(site)).toEqual({ right: SLOTS, refused: 0 });
  });

  it('changing one tree node makes `heal` discard all counters and enter quarantine', () => {
    const { site } = used();
    expect(site.open({ heal: true }).state).toMatchObject({ quarantined: false, slots: SLOTS });
    const [{ path, node }] = leaves(site) as [{ path: number; node: Uint8Array }];
    write(site, path, node.with(20, 9));
    expect(site.open({ heal: true }).state).toMatchObject({ quarantined: true, slots: 0 });
    expect(site.open().read(slot(1))).toEqual(NEW_COUNTERS);
  });

  it('removing all tree nodes makes the node refuse every slot', () => {
    const { site } = used();
    site.database.exec('DELETE FROM nodes');
    expect(readAll(site)).toEqual({ right: 0, refused: SLOTS });
  });

  it('removing everything keeps the store from opening, until `heal` opens it empty and in quarantine', () => {
    const site = new TreeSite(used().site.storage);
    expect(() => site.open()).toThrow(/countersDir: the counters of this token are not there/);
    expect(site.open({ heal: true }).state).toMatchObject({ quarantined: true, slots: 0 });
    expect(site.open().state.quarantined).toBe(true);
  });

  it("swapping in another token's disk stops the node, which erases nothing on that disk", () => {
    const other = used().site;
    const paged = newBank();
    for (const storage of [used().site.storage, paged]) {
      const site = new TreeSite(storage, other.database);
      for (const heal of [false, true])
        expect(() => site.open({ heal })).toThrow(/another token sealed the counters in this folder/);
    }
    expect(readAll(other)).toEqual({ right: SLOTS, refused: 0 });
    expect(new TreeSite(paged).open().state.slots).toBe(0);
  });
});
