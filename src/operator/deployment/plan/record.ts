/**
 * Reads and writes the record of the last run that generated files: its settings, and digests of its files. It
 * holds no secret.
 */
import { existsSync } from 'node:fs';
import { readConfiguration, writeAtomically } from '#platform/system';
import { jsonText } from '#protocol/base';
import * as v from '#protocol/schema';
import type { Deployment } from '../deployment.ts';
import { CEREMONIES } from '../layout.ts';
import { withoutSecrets } from './settings.ts';

/** The record is stored beside the transcripts, so that it also catches mistakes in a retyped deployment file. */
const RECORD_FILE = `${CEREMONIES}/generated.json`;

const text = v.string();
const hostDigests = v.object({ unlock: text, core: text, server: text, reload: text });
/** One digest for each effect of an installation. If `unlock` changes, custodians are needed even with a stored PIN. */
export type HostDigests = v.Output<typeof hostDigests>;

const recordSchema = v.object({
  settings: v.record(text, text),
  accounts: v.record(text, v.array(text)),
  measurements: v.array(text),
  hosts: v.record(text, hostDigests),
  /** The digests of the generated files that are not for the nodes' hosts. */
  parts: v.object({
    clients: text,
    snapshotJob: text,
    sheets: text,
    log: text,
    publisher: v.optional(text),
    logHost: v.optional(text),
  }),
  /** The paths of the generated files of hosts, clients and the snapshot job. */
  paths: v.array(text),
});
export type GenerationRecord = v.Output<typeof recordSchema>;

/** Reads the record. It is undefined before the first generation, and for files of release 0.6 or earlier. */
export function readRecord({ at }: Deployment): GenerationRecord | undefined {
  if (!existsSync(at(RECORD_FILE))) return undefined;
  const saved = readConfiguration(at(RECORD_FILE), recordSchema).value;
  // Release 0.9 recorded the secret URLs in clear.
  const record = { ...saved, settings: withoutSecrets(saved.settings) };
  // Releases 0.7 and 0.8 recorded `appliance.vendors` as `appliance.makers`. Rename it, or the plan would report
  // new vendors.
  const { 'appliance.makers': vendors, ...settings } = record.settings;
  return vendors === undefined
    ? record
    : { ...record, settings: { ...settings, 'appliance.vendors': vendors } };
}

export function saveRecord({ at }: Deployment, record: GenerationRecord): void {
  writeAtomically(at(RECORD_FILE), jsonText(record), { isPublic: true });
}
