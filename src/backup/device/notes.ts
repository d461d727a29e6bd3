/**
 * Small files in which a device remembers what a fleet said. They are not in the profile, whose format earlier
 * releases check strictly. A command goes on without one that is missing or damaged.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { writeAtomically } from '#platform/system';
import * as v from '#protocol/schema';
import type { DeviceHome } from './home.ts';

export interface Note<T> {
  read(home: DeviceHome): T | undefined;
  save(home: DeviceHome, value: T): void;
}

export function noteFile<T>(name: string, schema: v.Schema<T>): Note<T> {
  return {
    read(home) {
      try {
        return v.parse(schema, JSON.parse(readFileSync(join(home.path, name), 'utf8')));
      } catch {
        return undefined;
      }
    },
    save(home, value) {
      try {
        writeAtomically(join(home.path, name), JSON.stringify(value));
      } catch {
        // A full local disk must not prevent a backup to another place.
      }
    },
  };
}
