/** What a deployment's files were last generated from, and digests of what was generated. It holds no secret. */
import { existsSync } from 'node:fs';
import { readConfiguration, writeAtomically } from '#platform/system';
import { jsonText } from '#protocol/base';
import * as v from '#protocol/schema';
import type { Deployment } from '../deployment.ts';
import { CEREMONIES } from '../layout.ts';

/** It is beside the transcripts, so that it also guards a deployment file that somebody has typed again. */
const RECORD_FILE = `${CEREMONIES}/generated.json`;

const text = v.string();
const hostDigests = v.object({ unlock: text, core: text, server: text, reload: text });
/** Each changes when an installation has that effect. With `unlock`, even a stored PIN is of no use. */
export type HostDigests = v.Output<typeof hostDigests>;

const recordSchema = v.object({
  settings: v.record(text, text),
  accounts: v.record(text, v.array(text)),
  measurements: v.array(text),
  hosts: v.record(text, hostDigests),
  /** Of what others get. */
  parts: v.object({
    clients: text,
    snapshotJob: text,
    sheets: text,
    log: text,
    publisher: v.optional(text),
    logHost: v.optional(text),
  }),
  /** The generated files of hosts, clients and the snapshot job. */
  paths: v.array(text),
});
export type GenerationRecord = v.Output<typeof recordSchema>;

/** @returns undefined before the first files, and for those of release 0.6 or earlier */
export function readRecord({ at }: Deployment): GenerationRecord | undefined {
  return existsSync(at(RECORD_FILE)) ? readConfiguration(at(RECORD_FILE), recordSchema).value : undefined;
}

export function saveRecord({ at }: Deployment, record: GenerationRecord): void {
  writeAtomically(at(RECORD_FILE), jsonText(record), { isPublic: true });
}
