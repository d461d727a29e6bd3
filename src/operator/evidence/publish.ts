/**
 * Adds one signed publication to the evidence folder (docs/spec/transparency.md, "Evidence"). An entry is
 * published at most once a day.
 */

import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { withFolderLock } from '#platform/deployment';
import { DAY_MS, fail, HoldfastError, systemClock } from '#protocol/base';
import { parseBundle, parseSignedEntry } from '#protocol/trust';
import {
  type Composed,
  compose,
  folderName,
  LIST_NOTE_FILE,
  type Listed,
  signList,
  type TokenNotice,
  tokenNoticeOf,
} from '#transparency/evidence';
import type { OperatorConfig } from '../config.ts';
import { openCosigningKey } from '../keys.ts';
import { rootsIn } from '../publish/open-context.ts';
import { EvidenceArchive } from './archive.ts';
import { type CollectOptions, collectEvidence } from './collect.ts';
import { readStylesheet } from './stylesheet.ts';

type SigningOptions = Parameters<typeof openCosigningKey>[2];

export interface PublishEvidenceOptions extends CollectOptions {
  /** How to wait for the PIN of the operator's key. Without it, the publication is unsigned. */
  readonly signing: SigningOptions | undefined;
  /** Whether to add nothing if the newest publication is recent and has this entry. */
  readonly keepsRecent?: boolean;
}

/**
 * How long a publication counts as recent. Publications are kept for ever, so a daily timer must not add one
 * each day. One is stale after 14 days.
 */
const RECENT_MS = 3 * DAY_MS;

export interface PublishedEvidence {
  readonly listed: Listed;
  /** False if the folder already had this publication. */
  readonly added: boolean;
  readonly notice: TokenNotice | undefined;
}

/**
 * Adds a publication to the evidence folder.
 * @throws `path` if this entry was published today with another bundle; errors of the token
 */
export function publishEvidence(
  folder: string,
  { signing, keepsRecent, ...options }: PublishEvidenceOptions,
): Promise<PublishedEvidence> {
  mkdirSync(folder, { recursive: true });
  return withFolderLock(folder, async () => {
    const archive = new EvidenceArchive(folder);
    const material = { ...(await collectEvidence(options)), look: readStylesheet() };
    const { entry } = parseSignedEntry(parseBundle(material.bundle).entry);
    const notice = tokenNoticeOf(entry);
    const { newest } = archive;
    if (
      keepsRecent &&
      newest?.entry === entry.digest &&
      options.nowMs - Date.parse(newest.published) < RECENT_MS
    )
      return { listed: newest, added: false, notice };
    const existing = archive.listed(folderName(material.published, entry.sequence));
    if (existing !== undefined) {
      requireSameBundle(existing, material.bundle, archive);
      return { listed: existing, added: false, notice };
    }
    const previous = newest && { listed: newest, entry: archive.read(newest, 'entry.json') };
    const composed =
      signing === undefined
        ? compose({ ...material, previous })
        : await composeSigned(options.config, signing, (signer) =>
            compose({ ...material, previous, signer }),
          );
    archive.add(composed);
    return { listed: composed.listed, added: true, notice };
  });
}

/** Adds the operator's signature of the list of files. */
async function composeSigned(
  config: OperatorConfig,
  signing: SigningOptions,
  composeFor: (signer: string) => Composed,
): Promise<Composed> {
  const { operator: vkey } = rootsIn(config).latest;
  const key = await openCosigningKey(config, vkey, signing).catch((error: unknown) => {
    if (!(error instanceof HoldfastError)) throw error;
    const message = `${error.message}. To publish without the operator's key, use --unsigned`;
    return fail(error.code, message, error.evidence, error);
  });
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => key.close());
  const composed = composeFor(vkey.text);
  const timeSeconds = Math.floor(systemClock() / 1000);
  const note = await signList(composed.listed, { vkey, sign: key.sign, timeSeconds });
  return { ...composed, files: new Map([...composed.files, [LIST_NOTE_FILE, note]]) };
}

function requireSameBundle(existing: Listed, bundle: string, archive: EvidenceArchive): void {
  if (archive.bundleOf(existing) === bundle.trimEnd()) return;
  fail(
    'path',
    `${join(archive.folder, existing.folder)}: this entry was published today with other cosignatures. What is published stays as it is: run this again tomorrow`,
    { list: existing.list },
  );
}
