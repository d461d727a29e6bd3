/** The places where a store can keep its counters, for the tests that all of them must pass. */
import type { CounterStore } from '../../../src/hsm/counters/counter-store.ts';
import { type OpenOptions, openPages } from '../../../src/hsm/counters/pages/open-pages.ts';
import type { MemoryStorage } from './memory.ts';
import { newBank, options } from './small.ts';
import { TreeSite } from './tree/site.ts';

export interface Site {
  /** The token. If its power fails, that of the disk fails too. */
  readonly storage: MemoryStorage;
  open(options?: OpenOptions): CounterStore;
  copy(): Site;
}

class PagesSite implements Site {
  readonly storage: MemoryStorage;

  constructor(storage = newBank()) {
    this.storage = storage;
  }

  open(claim = {}): CounterStore {
    return openPages(this.storage, { ...options, ...claim });
  }

  copy(): Site {
    return new PagesSite(this.storage.copy());
  }
}

export const sites: readonly { readonly name: string; readonly make: () => Site }[] = [
  { name: 'pages', make: () => new PagesSite() },
  { name: 'a tree', make: () => new TreeSite() },
];
