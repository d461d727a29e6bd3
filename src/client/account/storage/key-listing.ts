/** Interprets one listing of the storage. Only a key can tell which of the names are authentic. Pure. */
import { ID_LENGTH, isObjectId, isStopRecord, keyIdOf } from '../../history/format/epoch.ts';
import {
  epochOf,
  isAuthentic,
  isMarker,
  type KeyObject,
  type MarkerKind,
  parseName,
} from '../../history/format/key-objects.ts';

/** The authentic objects of one key. */
export interface ListedKey {
  readonly keyId: string;
  /** Its records and notes. */
  readonly records: readonly KeyObject[];
  /** Whether the key was made without a fleet. */
  readonly hasRecord: boolean;
  /** Whether a note says that the key is deposited in a fleet. */
  readonly hasNote: boolean;
  readonly marker: MarkerKind | undefined;
  readonly passkeys: readonly KeyObject[];
  /** Whether any listed object was made with the key. */
  readonly hasObjects: boolean;
}

const isRecord = ({ kind }: KeyObject): boolean => kind === 'key' || kind === 'fleet';

export class KeyListing {
  /** The objects in `keys/`, authentic or not. */
  readonly objects: readonly KeyObject[];
  readonly #snapshots: readonly string[];
  readonly #floors: readonly string[];

  /** @param names the full names of the objects in `keys/`, `snapshots/` and perhaps `floors/` */
  constructor(names: readonly string[]) {
    const idsIn = (prefix: string): string[] =>
      names
        .filter((name) => name.startsWith(prefix))
        .map((name) => name.slice(prefix.length, prefix.length + ID_LENGTH))
        .filter(isObjectId);
    this.objects = [...new Set(names)].sort().flatMap((name) => parseName(name) ?? []);
    this.#snapshots = idsIn('snapshots/').filter((id) => !isStopRecord(id));
    this.#floors = idsIn('floors/');
  }

  of(key: string): ListedKey {
    const epoch = epochOf(key);
    const { keyId } = epoch;
    const own = this.objects.filter((object) => object.keyId === keyId && isAuthentic(epoch, object));
    const has = (kind: KeyObject['kind']): boolean => own.some((object) => object.kind === kind);
    const isOwnId = (id: string): boolean => keyIdOf(id) === keyId && epoch.hasMade(id);
    return {
      keyId,
      records: own.filter(isRecord),
      hasRecord: has('key'),
      hasNote: has('fleet'),
      marker: (['replaced', 'off'] as const).find(has),
      passkeys: own.filter(({ kind }) => kind === 'passkey'),
      hasObjects: own.length > 0 || this.#snapshots.some(isOwnId) || this.#floors.some(isOwnId),
    };
  }

  /** Returns the ids of the keys that seem to have a record. */
  get recordedKeyIds(): readonly string[] {
    return [...new Set(this.objects.filter(isRecord).map(({ keyId }) => keyId))];
  }

  /** Returns the ids of the keys that seem to be in use: they have a record, and nothing that is named like a marker. */
  get liveKeyIds(): readonly string[] {
    const marked = new Set(this.objects.filter(({ kind }) => isMarker(kind)).map(({ keyId }) => keyId));
    return this.recordedKeyIds.filter((id) => !marked.has(id));
  }

  /** Returns the ids of the keys that seem to have backups, or to be in use. */
  get keyIds(): readonly string[] {
    return [...new Set([...this.#snapshots.map(keyIdOf), ...this.liveKeyIds])];
  }
}
