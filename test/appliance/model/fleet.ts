/** Three sites in TPM custody after their first ceremony, and what an operator does with them. */
import './faults.ts';
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { afterAll, vi } from 'vitest';
import type { WaitProof } from '../../../src/appliance/custody/gate.ts';
import type { Binding } from '../../../src/appliance/custody/sealed-policy.ts';
import { spareChangeOf } from '../../../src/appliance/custody/spare.ts';
import { rootsOf } from '../../../src/appliance/tpm/endorsement.ts';
import { NODE_KEYS } from '../../../src/hsm/pkcs11/keys/roles.ts';
import type { Challenge } from '../../../src/operator/appliance/wait-proof.ts';
import { publishedSuccession } from '../../../src/operator/ceremony/steps/replacement.ts';
import { type SmallImage, smallImage } from '../../../src/operator/dev/simulation/small-image.ts';
import { nextEntry, type PlannedFleet } from '../../../src/operator/publish/draft.ts';
import { fromBase64url, type Id, toBase64url } from '../../../src/protocol/base/bytes.ts';
import { parseSuccession } from '../../../src/protocol/codec/succession.ts';
import { signedStatement, votes } from '../../../src/protocol/codec/values.ts';
import { decodeJson, encodeJson } from '../../../src/protocol/exports/api.ts';
import { encodeMessage } from '../../../src/protocol/exports/statements.ts';
import { readWithdrawal } from '../../../src/protocol/exports/votes.ts';
import type { FleetEntry, PublishedSuccession } from '../../../src/protocol/fleet/entry.ts';
import { type Fleet, makeFleet } from '../../../src/protocol/fleet/fleet.ts';
import { verifyP256 } from '../../../src/protocol/registration/unlock.ts';
import { hash } from '../../../src/protocol/statements/signed.ts';
import { formatNote, signNote } from '../../../src/protocol/tlog/note.ts';
import {
  type Change,
  type CustodyPolicy,
  changeId,
  type FirmwareChange,
  IMAGE_SOURCES,
  imageEvidence,
  type SpareChange,
} from '../../../src/protocol/trust/changes.ts';
import { WAIT_SECONDS } from '../../../src/protocol/trust/custody.ts';
import { readPcrs } from '../../../src/protocol/trust/quote.ts';
import { tufKeyId } from '../../../src/protocol/trust/root.ts';
import { noteKey } from '../../protocol/tlog/keys.ts';
import { goodFleet, NAMESPACE, NOW_MS } from '../../protocol/trust/world.ts';
import { ModelHost, signWith } from './host.ts';
import { HONEST, ModelLog } from './log.ts';
import { vendor } from './vendor.ts';

// Each change of a state syncs a file.
export const folder = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : tmpdir(), 'holdfast-model-'));
afterAll(() => rmSync(folder, { recursive: true }));
vi.useFakeTimers({ toFake: ['performance'] });

export const [FIRST, SECOND, THIRD, HOSTILE] = [1, 2, 3, 4].map((serial) =>
  smallImage(join(folder, `image-${serial}`), serial),
) as [SmallImage, SmallImage, SmallImage, SmallImage];
export const [VENDOR, OWN_VENDOR] = [await vendor('A vendor'), await vendor('The operator')];
const RELEASE = noteKey('release.example');
export const POLICY: CustodyPolicy = {
  version: 1,
  origin: HONEST.log.vkey.name,
  cosigners: HONEST.cosigners.map(({ vkey }) => vkey.text),
  threshold: 1,
  vendorRoots: rootsOf(VENDOR.pem) as Id[],
  releaseKey: RELEASE.vkey.text,
  isAdopted: false,
};
export const SLOT = { storage: 'hsm', label: 'token' };
export const imageChange = ({ measurement }: SmallImage): Change => ({ kind: 'image', image: measurement });

export interface Site {
  readonly name: string;
  /** By incarnation. */
  readonly hosts: ModelHost[];
  readonly withdrawn: ModelHost[];
  succession?: string;
  published?: PublishedSuccession;
}

export interface HostOptions {
  readonly image?: SmallImage;
  readonly certificate?: string;
  readonly hasBootDriver?: boolean;
  readonly taking?: object;
}

/** A host with a token that has its keys. */
export async function newHost({ image = FIRST, certificate, hasBootDriver, taking }: HostOptions = {}) {
  const host = new ModelHost(folder, certificate ?? (await VENDOR.issue()));
  if (hasBootDriver) host.firmware = Buffer.alloc(64, 1);
  await host.boot(image);
  await host.call('take', { slot: SLOT, ...taking });
  for (const { label } of [NODE_KEYS.identity, NODE_KEYS.sealing]) await host.call('createKey', label);
  return host;
}

const keyOf = (host: ModelHost, role: 'identity' | 'sealing') => host.keys.get(NODE_KEYS[role].label)!.text;

const machineOf = ({ attestationKey, endorsement, firmware }: ModelHost) => ({
  attestationKey: attestationKey.text,
  endorsement: hash(fromBase64url(endorsement.certificate)),
  firmware: hash(firmware),
});

export const spareChange = (site: ModelHost, spare: ModelHost): SpareChange =>
  spareChangeOf(site.held?.bound?.identityKey ?? '', machineOf(spare), spare.held);

/** For the firmware whose PCRs 0 and 2 are full of this byte. 1 has a boot driver of the operator. */
export const firmwareChange = (host: ModelHost, byte: number): FirmwareChange => ({
  kind: 'firmware',
  sealingKey: keyOf(host, 'sealing'),
  firmware: readPcrs(Buffer.alloc(64, byte)).firmware,
});

export const nonceOf = (host: ModelHost) => host.agent.ask('nonce', undefined) as Promise<Challenge>;

/** The operator has the release key, and signs any image with any serial number. */
export async function stage(
  host: ModelHost,
  { measurement, kernel }: SmallImage,
  key = RELEASE,
): Promise<void> {
  const text = `holdfast/release/v1\n0.5.0 appliance.9\n${measurement}\n`;
  const note = formatNote({ text, signatures: [await signNote(text, key.vkey, key.sign)] });
  await host.agent.upgrade(note, kernel, Readable.from([]));
}

export async function offerSpare(
  site: ModelHost,
  spare: ModelHost,
  proof?: WaitProof,
  replaces?: string,
): Promise<void> {
  const credential = await site.call('challenge', {
    ...spare.endorsement,
    makers: VENDOR.pem + OWN_VENDOR.pem,
  });
  const quote = spare.answer(String(credential));
  await site.call('acceptSpare', proof ? { quote, proof, replaces } : quote);
}

export class ModelFleet {
  readonly log = new ModelLog(HONEST);
  readonly #firstRoot = this.log.root;
  readonly sites: readonly [Site, Site, Site];
  readonly fleet: Fleet;
  readonly binding: Binding;
  seconds = NOW_MS / 1000;
  readonly #planned: PlannedFleet;
  readonly #custody = new Map<ModelHost, NonNullable<PlannedFleet['custody']>[number]>();

  constructor(hosts: ModelHost[], changes: Partial<Binding>) {
    const { state: _, since: __, ...example } = goodFleet();
    const keys = hosts.map((host) => ({
      identityKey: keyOf(host, 'identity'),
      sealingKey: keyOf(host, 'sealing'),
    }));
    const points = keys.map((one) => ({
      identityKey: fromBase64url(one.identityKey),
      sealingKey: fromBase64url(one.sealingKey),
    }));
    this.fleet = makeFleet(NAMESPACE, 2, 2, points);
    const nodes = example.nodes.map((node, i) => ({ ...node, ...keys[i], id: this.fleet.nodes[i]!.id }));
    this.#planned = { ...example, id: this.fleet.id, nodes };
    this.sites = hosts.map((host, i) => ({
      name: `node-${i + 1}`,
      hosts: [host],
      withdrawn: [] as ModelHost[],
    })) as [Site, Site, Site];
    this.binding = {
      entry: nextEntry(undefined, {
        namespace: NAMESPACE,
        fleets: [this.#planned],
        validDays: 1,
        nowMs: NOW_MS,
      }).line,
      witnessRootKey: toBase64url(HONEST.rootKey.publicKey),
      waitSeconds: WAIT_SECONDS,
      releaseKey: POLICY.releaseKey,
      makers: POLICY.vendorRoots,
      policy: POLICY,
      ...changes,
    };
  }

  /** The first ceremony. The first site gets no spare in it. */
  static async make(changes: Partial<Binding> = {}): Promise<ModelFleet> {
    const made = new ModelFleet([await newHost(), await newHost(), await newHost()], changes);
    for (const [i, site] of made.sites.entries()) {
      await site.hosts[0]!.call('bind', { ...made.binding, awaitsFirstSpare: i > 0 });
      made.#record(site.hosts[0]!);
      if (i === 0) continue;
      const spare = await made.newSpare();
      await offerSpare(site.hosts[0]!, spare);
      await made.certify(site, spare);
    }
    await made.list();
    return made;
  }

  /** The first site's first host. */
  get host(): ModelHost {
    return this.sites[0].hosts[0]!;
  }

  idOf = (change: Change): Id => changeId(this.fleet.id, change);

  async newSpare(options: HostOptions = {}, changes: Partial<Binding> = {}): Promise<ModelHost> {
    const host = await newHost(options);
    await host.call('bind', { ...this.binding, ...changes });
    return host;
  }

  /** Lets a new host pass the gate, to replace the site's spare. */
  async admitReplacement(
    { hosts }: Site,
    given?: ModelHost,
    replaces = keyOf(hosts.at(-1)!, 'sealing'),
  ): Promise<ModelHost> {
    const [own, spare] = [hosts.at(-2)!, given ?? (await this.newSpare())];
    await offerSpare(own, spare, await this.waited({ ...spareChange(own, spare), replaces }, own), replaces);
    return spare;
  }

  /** The operator can hide any takeover from a core, so another site's always votes. @returns the certificate as JSON */
  async votesFor(site: Site): Promise<unknown[]> {
    const request = decodeJson(
      signedStatement,
      await site.hosts.at(-2)!.call('requestWithdrawal', site.succession),
      'the request',
    );
    const voter = this.sites.findIndex(
      (other) => other !== site && other.hosts[0]!.keys.has(NODE_KEYS.identity.label),
    );
    const signed = [request];
    if (voter >= 0) {
      const bytes = encodeMessage('node/withdrawal', {
        ...readWithdrawal(signed),
        signer: this.fleet.nodes[voter]!.id,
      });
      signed.push({
        bytes,
        signature: signWith(this.sites[voter]!.hosts[0]!.keys.get(NODE_KEYS.identity.label)!, bytes),
      });
    }
    return encodeJson(votes, signed) as unknown[];
  }

  async replaceSpare(site: Site): Promise<void> {
    await this.certify(site, await this.admitReplacement(site), await this.votesFor(site));
  }

  async certify(site: Site, spare: ModelHost, withdrawal?: unknown[]): Promise<void> {
    const token = { model: 'Example HSM', class: 'host', simulated: false };
    const { succession, hosts } = site;
    const own = hosts.at(withdrawal ? -2 : -1)!;
    if (withdrawal) await own.call('withdrawSpare', { succession, votes: withdrawal });
    site.succession = String(
      await own.call('certifySpare', { succession, sealing: 'x963', token, withdrawal }),
    );
    if (withdrawal) site.withdrawn.push(hosts.pop()!);
    site.published = publishedSuccession(parseSuccession(site.succession, [this.fleet], verifyP256));
    site.hosts.push(spare);
    this.#record(spare);
  }

  #record(host: ModelHost): void {
    this.#custody.set(host, {
      sealingKey: host.held!.bound!.sealingKey,
      host: { ...machineOf(host), url: 'https://host.example', simulated: false },
      storage: 'hsm',
      waysBack: [],
      witness: tufKeyId(HONEST.rootKey.publicKey),
      waitSeconds: WAIT_SECONDS,
    });
  }

  /** The next entry of the log, which lists these changes. */
  entry(changes: readonly Change[], more: object = {}): FleetEntry {
    const waiting = changes.flatMap((change) => (change.kind === 'image' ? change.image : []));
    const proposed = changes.filter(
      (change) => change.kind !== 'image' && change.kind !== 'extra-start' && change.kind !== 'restore',
    );
    const fleet: PlannedFleet = {
      ...this.#planned,
      measurements: [FIRST.measurement, ...waiting].map((digest) => ({
        digest,
        rebuild: 'holdfast appliance build',
      })),
      evidence: waiting.flatMap((image) =>
        IMAGE_SOURCES.map((file) => ({
          about: imageEvidence(image, file),
          digest: image,
          url: 'https://example.org/',
        })),
      ),
      successions: this.sites.flatMap(({ published }) => published ?? []),
      custody: [...this.#custody.values()],
      policy: this.binding.policy,
      ...(waiting.length > 0 && { waiting }),
      ...(proposed.length > 0 && { proposed }),
      ...more,
    };
    return nextEntry(this.log.entries.at(-1), {
      namespace: NAMESPACE,
      fleets: [fleet],
      validDays: 1,
      nowMs: NOW_MS,
    });
  }

  async list(...changes: Change[]): Promise<void> {
    this.log.entries.push(this.entry(changes));
    await this.log.cosign(this.seconds);
  }

  async wait(seconds = WAIT_SECONDS): Promise<void> {
    this.seconds += seconds;
    vi.advanceTimersByTime(seconds * 1000);
    await this.log.cosign(this.seconds);
  }

  /** Lists the change for a week. @returns the proof for this host */
  async waited(change: Change, host = this.host): Promise<WaitProof> {
    await this.list(change);
    await this.wait();
    return this.log.proof(this.idOf(change), await nonceOf(host));
  }

  /** Has the host seal its state for another firmware too. */
  async admitFirmware(byte: number, host = this.host): Promise<void> {
    const change = firmwareChange(host, byte);
    await host.agent.ask('admitFirmware', {
      firmware: change.firmware,
      proof: await this.waited(change, host),
    });
  }

  /** @param approved what the log signs, if that differs from what the host is asked for */
  async grantStart(host: ModelHost, number: number, log = this.log, approved = {}): Promise<void> {
    const change: Change = { kind: 'extra-start', sealingKey: keyOf(host, 'sealing'), number, ...approved };
    const { root, head } = await log.proof(this.idOf(change), await nonceOf(host));
    await host.agent.ask('extraStart', { number, approval: { root, head } });
  }

  /** @param config members of node.json to replace @param files further files */
  settings(
    { name, succession }: Site,
    config: object = {},
    files: Record<string, string> = {},
  ): Record<string, string> {
    const node = {
      ...{ self: name, entryFile: 'entry.json', dataDir: 'data', peer: { port: 1 }, peers: {} },
      token: {
        module: '/module.so',
        label: SLOT.label,
        pin: { custodians: { socket: '/socket', ceremony: 'first' } },
      },
      public: { port: 2, tlsCertificateFile: 'tls.pem' },
      tenants: [
        {
          name: 'app',
          accountServices: [{ issuer: 'https://login.example', audience: 'vault', jwksFile: 'tls.pem' }],
        },
      ],
      transparency: { rootFile: 'root.json' },
      ...config,
    };
    return {
      'appliance.json': JSON.stringify({
        url: 'https://host.example',
        ticket: 't',
        sealPin: true,
        replaced: 0,
        timeServers: [],
      }),
      'node.json': JSON.stringify(node),
      'entry.json': this.binding.entry,
      'root.json': this.#firstRoot,
      'release-keys': RELEASE.vkey.text,
      ...(succession && { [`${name}.succession.json`]: succession }),
      ...files,
    };
  }
}
