/** Reports the state of this device's account from one reading: its screen, its alerts, and what each node says. */
import type { AccountOverview, AccountState, GuessCounts, Overview, VaultStatus } from '#client';
import { isStandIn } from '#client/internal';
import { requireRecord, systemClock } from '#protocol/base';
import { inKeyFleet } from '../v1/fleet.ts';
import { type Alert, alertsOf, isDismissible, warnOfAlerts } from './alerts.ts';
import { type AccountEvent, historyOf } from './events.ts';
import { expectDone } from './results.ts';
import { resumeChanges, type Session } from './session.ts';

type Report = Overview['passcode']['reports'][number];

export interface AccountStatus
  extends GuessCounts,
    Pick<VaultStatus, 'fromSnapshot' | 'conflicts'>,
    Pick<AccountState, 'screen' | 'methods'>,
    Pick<Overview, 'waiting'> {
  readonly registered: boolean;
  readonly generation: number;
  /** When the next guess at the passcode is allowed, after wrong ones. */
  readonly nextGuess?: { readonly secondsLeft: number; readonly allowedAt: string };
  readonly locked: boolean;
  /** Set if nobody knows the passcode. Its guesses and its lock then mean nothing. */
  readonly standIn?: true;
  /** Whether the account has a recovery code. */
  readonly recoveryCode: boolean;
  /** Set if it has recovery contacts. */
  readonly contacts?: true;
  /** The names of its passkeys. */
  readonly passkeys: readonly string[];
  readonly nodes: readonly (Pick<Report, 'generation' | 'tried' | 'cleared' | 'voting'> & {
    readonly node: string;
  })[];
  /** Names of the nodes that did not answer. */
  readonly unreachable: readonly string[];
  readonly history: readonly AccountEvent[];
  readonly alerts: readonly Alert[];
  /** Set if the account has another key than this device. */
  readonly keyReplaced?: true;
}

/** @throws `no-quorum`, `record-lost` */
export async function readStatus(main: Session): Promise<AccountStatus> {
  const session = inKeyFleet(main);
  await resumeChanges(session);
  const overview = await session.account.overview();
  const { passcode, methods, waiting, conflicts } = overview;
  if (passcode.lost) await warnOfAlerts(session, ['pending-change']);
  const { registration, fromSnapshot } = requireRecord(passcode);
  const kinds = methods.map(({ method }) => method.kind);
  const alerts = await alertsOf(session);
  return {
    ...describeGuesses(overview),
    ...describeNodes(overview),
    generation: registration?.generation ?? 0,
    ...(registration && isStandIn(registration) && { standIn: true }),
    recoveryCode: kinds.includes('recovery-code'),
    ...(kinds.includes('contacts') && { contacts: true }),
    passkeys: methods.flatMap(({ passkey }) => passkey?.name ?? []),
    ...(fromSnapshot && { fromSnapshot }),
    ...(conflicts && { conflicts }),
    waiting,
    history: historyOf(overview),
    screen: session.account.state.screen,
    methods: session.account.state.methods,
    alerts,
    ...(alerts.some(({ kind }) => kind === 'key-replaced') && { keyReplaced: true }),
  };
}

function describeGuesses({
  passcode,
  guesses,
}: Overview): GuessCounts & Pick<AccountStatus, 'registered' | 'locked' | 'nextGuess'> {
  if (guesses === undefined) return { registered: false, guessesLeft: 0, guessesUsed: 0, locked: false };
  const { waitMs, ...counts } = guesses;
  const allowedAt = new Date(systemClock() + waitMs).toISOString();
  const nextGuess = { secondsLeft: Math.ceil(waitMs / 1000), allowedAt };
  return { registered: true, ...counts, ...(waitMs > 0 && { nextGuess }), locked: passcode.locked };
}

function describeNodes({ fleet, passcode }: AccountOverview): Pick<AccountStatus, 'nodes' | 'unreachable'> {
  const nodes = fleet.nodes.flatMap(({ id, name }) =>
    passcode.reports
      .filter(({ signer }) => signer === id)
      .map(({ generation, tried, cleared, voting }) => ({ node: name, generation, tried, cleared, voting })),
  );
  const names = fleet.nodes.map(({ name }) => name);
  return { nodes, unreachable: names.filter((name) => !nodes.some(({ node }) => node === name)) };
}

/** Ends those of the alerts that the person has only to read. */
export async function dismissAlerts({ account }: Session, alerts: readonly Alert[]): Promise<void> {
  for (const { id } of alerts.filter(isDismissible)) expectDone(await account.dismiss(id));
}
