/**
 * Reads the log in which firmware lists what it has measured. Structures and constants have their names from the TCG's
 * PC Client Platform Firmware Profile. Nothing signs a log, so replay it against the PCRs. Pure.
 */
import { SHA256_DIGEST_SIZE, TPM_ALG_SHA256 } from '#protocol/attestation';
import { fail } from '#protocol/base';
import { sha256 } from '../tpm/objects.ts';
import { UefiReader } from './uefi-reader.ts';

export const EVENT_LOG_FILE = '/sys/kernel/security/tpm0/binary_bios_measurements';
/** The largest accepted event log. The logs of servers are less than a tenth of this size. */
export const EVENT_LOG_BYTES_MAX = 4 << 20;

export const EVENT_TYPES = {
  EV_POST_CODE: 0x1,
  EV_NO_ACTION: 0x3,
  EV_SEPARATOR: 0x4,
  EV_ACTION: 0x5,
  EV_EVENT_TAG: 0x6,
  EV_S_CRTM_CONTENTS: 0x7,
  EV_S_CRTM_VERSION: 0x8,
  EV_IPL: 0xd,
  EV_NONHOST_CODE: 0xf,
  EV_NONHOST_INFO: 0x11,
  EV_EFI_VARIABLE_DRIVER_CONFIG: 0x80000001,
  EV_EFI_BOOT_SERVICES_APPLICATION: 0x80000003,
  EV_EFI_BOOT_SERVICES_DRIVER: 0x80000004,
  EV_EFI_RUNTIME_SERVICES_DRIVER: 0x80000005,
  EV_EFI_ACTION: 0x80000007,
  EV_EFI_PLATFORM_FIRMWARE_BLOB: 0x80000008,
  EV_EFI_PLATFORM_FIRMWARE_BLOB2: 0x8000000a,
} as const;

/** TCG_PCR_EVENT2, with its SHA-256 digest only. */
export interface LoggedEvent {
  readonly pcrIndex: number;
  readonly eventType: number;
  readonly digest: Buffer;
  /** The firmware's description of what it measured. The digest need not cover it, so it may be false. */
  readonly event: Buffer;
}

export interface EventLog {
  /** The locality from which the TPM was started. It is the initial value of PCR 0. */
  readonly locality: number;
  /** The events that extended a PCR. */
  readonly events: readonly LoggedEvent[];
}

const SHA1_DIGEST_SIZE = 20;
const SPEC_ID_SIGNATURE = Buffer.from('Spec ID Event03\0');
const LOCALITY_SIGNATURE = Buffer.from('StartupLocality\0');
const NO_SHA256 =
  "the event log has no SHA-256 digests: switch on a TPM 2.0 and its SHA-256 bank in the firmware's setup";

/** @throws `malformed`, `too-large`; `configuration` for a log without SHA-256 */
export function parseEventLog(bytes: Buffer): EventLog {
  if (bytes.length > EVENT_LOG_BYTES_MAX)
    fail('too-large', `an event log has at most ${EVENT_LOG_BYTES_MAX} bytes`);
  const read = new UefiReader(bytes);
  const digestSizes = readSpecId(read);
  // If the bytes are a copy of the firmware's whole buffer, they end with unused padding.
  const filler = bytes.at(-1) === 0xff ? 0xff : 0;
  const unusedBytes = bytes.length - 1 - bytes.findLastIndex((byte) => byte !== filler);
  const events: LoggedEvent[] = [];
  let locality = 0;
  while (read.rest.length > unusedBytes) {
    const { digest, ...logged } = readEvent(read, digestSizes);
    if (logged.eventType !== EVENT_TYPES.EV_NO_ACTION)
      events.push({ ...logged, digest: digest ?? fail('configuration', NO_SHA256) });
    else if (logged.event.subarray(0, -1).equals(LOCALITY_SIGNATURE)) locality = logged.event.at(-1) ?? 0;
  }
  return { locality, events };
}

/** The first event is a TCG_PCClientPCREvent with a TCG_EfiSpecIdEvent. @returns the size of each algorithm's digests */
function readSpecId(log: UefiReader): ReadonlyMap<number, number> {
  const first = { pcrIndex: log.uint32(), eventType: log.uint32(), digest: log.bytes(SHA1_DIGEST_SIZE) };
  if (first.pcrIndex !== 0 || first.eventType === 0) fail('malformed', 'this is not a binary TCG event log');
  if (first.eventType !== EVENT_TYPES.EV_NO_ACTION) fail('configuration', NO_SHA256);
  const read = new UefiReader(log.bytes(log.uint32()));
  if (!read.bytes(SPEC_ID_SIGNATURE.length).equals(SPEC_ID_SIGNATURE)) fail('configuration', NO_SHA256);
  read.uint32(); // platformClass
  read.uint32(); // specVersionMinor, specVersionMajor, specErrata, uintnSize
  const digestSizes = new Map<number, number>();
  for (let numberOfAlgorithms = read.uint32(); numberOfAlgorithms > 0; numberOfAlgorithms -= 1)
    digestSizes.set(read.uint16(), read.uint16());
  return digestSizes.get(TPM_ALG_SHA256) === SHA256_DIGEST_SIZE
    ? digestSizes
    : fail('configuration', NO_SHA256);
}

function readEvent(
  read: UefiReader,
  digestSizes: ReadonlyMap<number, number>,
): Omit<LoggedEvent, 'digest'> & { readonly digest: Buffer | undefined } {
  const head = { pcrIndex: read.uint32(), eventType: read.uint32() };
  let digest: Buffer | undefined;
  for (let count = read.uint32(); count > 0; count -= 1) {
    const hashAlg = read.uint16();
    const size =
      digestSizes.get(hashAlg) ?? fail('malformed', 'the event log has a digest of an unknown algorithm');
    const value = read.bytes(size);
    if (hashAlg === TPM_ALG_SHA256) digest = value;
  }
  return { ...head, digest, event: read.bytes(read.uint32()) };
}

export const eventsIn = ({ events }: Pick<EventLog, 'events'>, pcr: number): LoggedEvent[] =>
  events.filter(({ pcrIndex }) => pcrIndex === pcr);

/** Computes the value that the PCR must have if the log is accurate. */
export function replay(log: EventLog, pcr: number): Buffer {
  const initial: Buffer = Buffer.alloc(SHA256_DIGEST_SIZE);
  if (pcr === 0) initial[SHA256_DIGEST_SIZE - 1] = log.locality;
  return eventsIn(log, pcr).reduce((value, { digest }) => sha256(value, digest), initial);
}
