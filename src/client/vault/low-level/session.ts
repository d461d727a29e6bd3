/** Defines the session in which a client's state machines run (run-machine.ts). */
import type { Client, ClientCrypto, ClientMachine, Input, NewRegistration } from '#protocol/client';
import type { RecoveryMethodId } from '#protocol/registration';
import type { Spares } from '#protocol/spares';
import type { PendingStore } from '../device-state/pending-store.ts';
import type { RenewingAccessToken } from '../login/access-token.ts';
import type { Sender } from '../transport/call-fleet.ts';
import type { FleetHttp } from '../transport/fleet-http.ts';

export interface Session extends Sender {
  readonly http: FleetHttp;
  readonly accessToken: RenewingAccessToken;
  readonly pendingStore: PendingStore;
  /** How long one operation waits for nodes in total. */
  readonly patienceMs: number;
  readonly tools: ClientCrypto;
  /** Sessions at the other fleets of the namespace that may hold keys. */
  readonly elsewhere: readonly Session[];
}

/** The secrets that one operation needs: the passcode for a guess, or a function that makes a registration. */
export interface Inputs {
  readonly input?: Input;
  readonly blind?: Uint8Array | undefined;
  /** Replaces the session's store. */
  readonly pendingStore?: PendingStore;
  readonly signal?: AbortSignal | undefined;
  readonly deal?: (generation: number, spares: Spares) => Promise<NewRegistration> | NewRegistration;
  readonly precondition?: (() => Promise<boolean>) | undefined;
}

/** Runs a machine for any slot of the account. */
export type RunAt = <T>(method: RecoveryMethodId, start: (client: Client) => ClientMachine<T>) => Promise<T>;
