/** The tokens of a simulated host. They are SoftHSMs, and the encrypted partition is a plain folder. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { type Machine, tokenIn } from '#appliance/agent';
import type { Slot } from '#appliance/custody';
import type { Image } from '#appliance/image';
import { resolveLocation } from '#hsm/config';
import type { CeremonyToken } from '#hsm/provisioning';

export class HostTokens {
  /** The folder of the SoftHSM that plays an HSM on the network. */
  hsm: string;
  readonly #partition: string;
  readonly #open: CeremonyToken[] = [];

  constructor(hostFolder: string) {
    this.hsm = join(hostFolder, 'hsm');
    this.#partition = join(hostFolder, 'disk/token');
  }

  /**
   * Returns the PKCS#11 module and environment that an appliance image would provide for a token. It creates
   * the token's folder.
   */
  moduleOf(storage: Slot['storage'] | undefined): Image {
    const softhsm = storage === 'disk' ? this.#partition : this.hsm;
    const { location, environment } = resolveLocation('/', '', { softhsm });
    return { serial: 1, module: location.module, environment };
  }

  /** The token operations that the agent needs of its machine. */
  get forAgent(): Pick<Machine, 'tokens' | 'token' | 'openDisk'> {
    return {
      tokens: join(this.#partition, 'tokens'),
      token: (slot, pin) => {
        const token = tokenIn(this.moduleOf(slot.storage), slot, pin);
        this.#open.push(token);
        return token;
      },
      openDisk: async (_, isNew) => {
        if (isNew) rmSync(this.#partition, { recursive: true, force: true });
        this.moduleOf('disk');
      },
    };
  }

  closeTokens(): void {
    for (const token of this.#open.splice(0)) token.close();
  }
}
