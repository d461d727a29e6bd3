/** Makes a log from its section of the configuration, and keeps its cosignatures recent. main.ts calls it. */
import type { Logger } from 'pino';
import { type Closers, readConfiguredFile } from '#platform/system';
import { type Clock, fail, HoldfastError, utf8 } from '#protocol/base';
import { NOTE_KEY, parseVkey } from '#protocol/notes';
import { verifyP256 } from '#protocol/statements';
import { readCertificates } from '../admission/attestation.ts';
import type { LogConfig } from '../config.ts';
import type { Cosigner } from '../cosigner/cosigner.ts';
import type { Files } from '../files.ts';
import type { WitnessToken } from '../keys/token.ts';
import { ThirdParties, type ThirdParty } from './cosigners.ts';
import { TransparencyLog } from './log.ts';
import { LogRoots } from './roots.ts';

export interface LogDependencies {
  readonly token: WitnessToken;
  readonly cosigner: Cosigner;
  readonly files: Files;
  readonly clock: Clock;
  readonly trace: Logger;
  readonly onFailure: (error: unknown) => void;
}

/** @throws `configuration` naming the key; `alarm` if it is not the log that was signed */
export async function openLog(
  config: LogConfig,
  dependencies: LogDependencies,
  parts: Closers,
): Promise<TransparencyLog> {
  const { token, cosigner, files, clock, trace, onFailure } = dependencies;
  const { keys } = token;
  const vkey = keys.log ?? fail('configuration', 'log: the token has no key for it');
  const roots = new LogRoots(config.rootsDir, keys, (why) =>
    trace.error({ why }, 'a root that was put there is not followed'),
  );
  if (roots.newest.expires <= clock())
    trace.warn({ version: roots.newest.version }, 'the roots have expired: clients register nothing');
  for (const { name, text } of roots.newest.thirdParties)
    if (!config.witnesses.some((one) => one.vkey === text))
      trace.warn({ name }, 'the root names a cosigner that log.witnesses lacks: it is not asked to cosign');
  const thirdParties = parts.add(
    new ThirdParties(config.witnesses.map(thirdParty), config.cosigningLimitMs, trace),
    (it) => it.close(),
  );
  const authority =
    config.evidenceAuthorityFile &&
    readConfiguredFile(config.evidenceAuthorityFile, 'log.evidenceAuthorityFile');
  const evidence = {
    bytesMax: config.evidenceBytesMax,
    limitMs: config.evidenceLimitMs,
    internal: config.evidenceInternal,
    authority,
  };
  const { measurements } = config;
  const attestationRoots = new Map(
    config.attestationRoots.map(({ format, file }) => [format, rootsIn(file)]),
  );
  const log = parts.add(
    await TransparencyLog.open({
      vkey,
      sign: token.signAsLog,
      roots,
      cosigner,
      thirdParties,
      files,
      clock,
      verify: verifyP256,
      measurements,
      attestationRoots,
      evidence,
      onFailure,
    }),
    (it) => it.idle(),
  );
  const refresh = () =>
    log
      .refresh()
      .catch((error: unknown) =>
        trace.warn(
          { why: error instanceof Error ? error.message : 'unknown' },
          'could not renew the cosignature',
        ),
      );
  void refresh();
  parts.add(
    setInterval(() => void refresh(), config.cosignIntervalMs),
    (it) => clearInterval(it),
  );
  return log;
}

function rootsIn(file: string): ReturnType<typeof readCertificates> {
  try {
    return readCertificates(utf8(readConfiguredFile(file, 'log.attestationRoots')));
  } catch (error) {
    if (!(error instanceof HoldfastError) || error.code === 'configuration') throw error;
    return fail('configuration', `log.attestationRoots: ${file}: ${error.message}`, error.evidence, error);
  }
}

function thirdParty({ vkey: text, url, mirror, authorityFile }: LogConfig['witnesses'][number]): ThirdParty {
  const vkey = parseVkey(text);
  if (vkey.type === NOTE_KEY)
    fail('configuration', 'log.witnesses: expected vkeys of type 0x04 or 0x06', { got: vkey.name });
  return {
    vkey,
    url,
    mirror,
    authority: authorityFile && readConfiguredFile(authorityFile, 'log.witnesses'),
  };
}
