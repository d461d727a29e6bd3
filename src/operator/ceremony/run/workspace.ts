/**
 * The workspace of an attended ceremony: a folder for public files, the tokens, and PINs that only
 * several custodians together can restore.
 */
import { existsSync, lstatSync, readdirSync, rmSync } from 'node:fs';
import { resolve } from 'node:path';
import {
  type ApplianceLocation,
  adoptedPinFile,
  fitPinFormat,
  type PinFormat,
  resolveLocation,
  type TokenLocation,
} from '#hsm/config';
import { type CeremonyToken, RemoteToken } from '#hsm/provisioning';
import { readSecret } from '#platform/system';
import { fail, Secret } from '#protocol/base';
import { ApplianceToken } from '../../appliance/ceremony-token.ts';
import type { Signer } from '../../signer.ts';
import type { Custody } from '../cards/custody.ts';
import type { Facts } from '../plan.ts';
import type { TokenWorkspace } from '../steps/create-key.ts';
import { type ActionListener, Folder } from './folder.ts';

export class CeremonyWorkspace extends Folder implements TokenWorkspace {
  readonly #tokens = new Map<string, CeremonyToken>();
  /** Signs for the operator of appliances. */
  operator: () => Promise<Signer> = () => fail('alarm', 'the ceremony has no operator');
  readonly #locations: Readonly<Record<string, TokenLocation>>;
  #custody: Custody | undefined;
  #formerCustody: Custody | undefined;

  /** @param folder an absolute path @param locations where the tokens are, by label */
  constructor(folder: string, locations: Readonly<Record<string, TokenLocation>>, onAction?: ActionListener) {
    super(folder, onAction);
    this.#locations = locations;
    for (const [token, configured] of Object.entries(locations)) {
      if (configured.appliance) {
        this.#tokens.set(token, this.onAppliance(token, configured, configured.appliance));
        continue;
      }
      const { location, environment } = resolveLocation(folder, token, configured);
      const pin = async () => ({ pin: (await this.custody.pin(token, 'user')).reveal() });
      this.#tokens.set(token, new RemoteToken(location, { environment, pin, onCall: onAction }));
    }
  }

  onAppliance(token: string, location: TokenLocation, appliance: ApplianceLocation): ApplianceToken {
    const approval = async () => (await this.custody.pin(token, 'user')).reveal();
    return new ApplianceToken(token, location, appliance, { operator: () => this.operator(), approval });
  }

  setCustody(custody: Custody, former?: Custody): void {
    this.#custody = custody;
    this.#formerCustody = former;
  }

  /** The custody of the old PINs that this ceremony replaces. */
  get formerCustody(): Custody {
    return this.#formerCustody ?? fail('alarm', 'the ceremony changes no custody');
  }

  get custody(): Custody {
    return this.#custody ?? fail('alarm', 'the ceremony has no custody');
  }

  /**
   * Returns a token by its label.
   * @throws `alarm` if the parameters do not name it
   */
  token(token: string): CeremonyToken {
    return this.#tokens.get(token) ?? fail('alarm', 'the ceremony has no such token', { token });
  }

  async initialise(token: string): Promise<void> {
    await this.token(token).initialise(...(await this.#pinsOf(token)));
  }

  async finishInitialisation(token: string): Promise<void> {
    const remote = this.token(token);
    // Only a directly attached token can be finished with these PINs. An appliance generates its own, so
    // initialise it again.
    if (remote instanceof RemoteToken) await remote.finishInitialisation(...(await this.#pinsOf(token)));
    else await this.initialise(token);
  }

  async #pinsOf(token: string): Promise<[soPin: { pin: string }, pin: { pin: string }]> {
    const soPin = { pin: (await this.custody.pin(token, 'security officer')).reveal() };
    return [soPin, { pin: (await this.custody.pin(token, 'user')).reveal() }];
  }

  /**
   * Returns the format of a token's PINs, or undefined for the usual one.
   * @throws `configuration` if the token takes no such PINs
   */
  async pinFormat(token: string): Promise<PinFormat | undefined> {
    const configured = this.#locations[token];
    if (configured === undefined || 'softhsm' in configured) return undefined;
    if (configured.appliance) return configured.pins;
    const { pinLengths } = await this.token(token).readSlot();
    return fitPinFormat(configured.pins, pinLengths as [number, number]);
  }

  /** Returns the PINs that were set with a vendor's tool and cannot be replaced, by token. @throws `pin-refused` */
  async unchangeablePins(tokens = Object.keys(this.#locations)): Promise<Map<string, Secret<string>>> {
    const unchangeable = new Map<string, Secret<string>>();
    for (const [token, configured] of Object.entries(this.#locations)) {
      if (!tokens.includes(token) || !('module' in configured) || configured.adopt === undefined) continue;
      const pin = new Secret(readSecret(this.#pinFile(token), 'the PIN file'));
      // Ask whether the token can change its PIN. This also tests the PIN before it is split into cards.
      const changes = await this.token(token).changesPins({ pin: pin.reveal() });
      if (!changes || configured.adopt.keepPin) unchangeable.set(token, pin);
    }
    return unchangeable;
  }

  /**
   * Sets the custodians' PIN on a token that was initialised with its vendor's tool. The file with the old PIN is
   * removed last, so that an interrupted ceremony can continue.
   */
  async adopt(token: string): Promise<void> {
    const file = this.#pinFile(token);
    await this.token(token).adopt({ file }, { pin: (await this.custody.pin(token, 'user')).reveal() });
    rmSync(file);
  }

  isAdopted(token: string): boolean {
    // Adoption removes the PIN file. Use `lstat`, so that a dangling link does not count as removed.
    return lstatSync(this.#pinFile(token), { throwIfNoEntry: false }) === undefined;
  }

  #pinFile(token: string): string {
    const configured = this.#locations[token];
    const file = configured && adoptedPinFile(configured);
    return file === undefined
      ? fail('alarm', 'the parameters do not say that this token is adopted', { token })
      : resolve(this.folder, file);
  }

  /** Opens these tokens again, with the cards that the custodians bring. */
  async unlockWithCards(tokens: readonly string[]): Promise<Facts> {
    const brought = await this.custody.restorePins(tokens);
    const opened: string[] = [];
    for (const token of tokens) {
      const remote = this.token(token);
      remote.close();
      await remote.describe();
      opened.push(token);
    }
    return { brought, opened };
  }

  /** Lists the unencrypted card files that are left in the folder. */
  cardsLeft(): string[] {
    const folder = this.path('custody');
    return existsSync(folder) ? readdirSync(folder).filter((name) => !name.endsWith('.age')) : [];
  }

  close(): void {
    for (const token of this.#tokens.values()) token.close();
  }

  [Symbol.dispose](): void {
    this.close();
  }
}
