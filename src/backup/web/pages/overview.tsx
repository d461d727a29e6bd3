/** Home: the last backup, whether the person can get back in, and what they came for. */
import { useApp } from '../components/context.ts';
import { Go } from '../components/go.tsx';
import { Icon } from '../components/icon.tsx';
import { Alerts, Notices, Problem } from '../components/notices.tsx';
import { Actions, Busy, Button, Item, Page } from '../components/page.tsx';
import { lastBackup } from '../notes.ts';
import { texts } from '../texts.ts';
import { isAllWell, isUsedUp, usableMethods } from '../use-account.ts';

const strings = texts.overview;

export function Overview() {
  const app = useApp();
  const { state, reading } = app;
  const usedUp = reading?.passcode?.state === 'locked' ? strings.locked : strings.usedUp;
  // The key was stored elsewhere, so the person has most likely come for their files.
  const isNewDevice = !state.canBackUp;
  const backUp = ['back-up', 'up', strings.backUp] as const;
  const restore = ['restore', 'down', strings.restore] as const;
  return (
    <Page title={isUsedUp(app) ? usedUp : strings.title}>
      <Notices />
      <section class="card list">
        <LastBackup />
        <WayBackIn />
      </section>
      <div class="actions pair">
        {(isNewDevice ? [restore, backUp] : [backUp, restore]).map(([to, icon, label], i) => (
          <Go key={to} kind={i === 0 ? 'primary' : undefined} to={to}>
            <Icon name={icon} />
            {label}
          </Go>
        ))}
      </div>
      <a class="card list" href="#account">
        <Item icon="key" name={texts.account.title} state={strings.settings}>
          <Icon name="more" />
        </Item>
      </a>
      <Go to="lost-device">{texts.lost.title}</Go>
    </Page>
  );
}

/** It is green only while the backup is known to be saved, and the account's current key opens it. */
function LastBackup() {
  const app = useApp();
  const { session, state, reading } = app;
  const last = lastBackup.read(session);
  if (last === undefined) return <Item icon="clock" name={strings.last} state={strings.never} />;
  const was = strings.lastWas(last);
  const warning = (why: string) => (
    <Item icon="alert" tone="warn" name={strings.last} state={`${was}. ${why}`} />
  );
  if (last.owner !== state.owner)
    return warning(reading?.rotation === 'none' ? strings.ofLostKey : strings.ofEarlierKey);
  if (last.isUnconfirmed) return warning(strings.unconfirmed);
  if (isAllWell(app)) return <Item icon="check" tone="good" name={strings.last} state={was} />;
  return <Item icon="clock" name={strings.last} state={was} />;
}

function WayBackIn() {
  const app = useApp();
  const { state, reading, isChecked } = app;
  if (state.problem || !isChecked) {
    const name = state.problem ? strings.unknown : strings.checking;
    return <Item icon="clock" name={name} state={strings.checkedAt(state.checkedAtMs ?? 0)} />;
  }
  const methods = usableMethods(app).map((kind) => texts.method({ kind }));
  if (methods.length === 0)
    return <Item icon="alert" tone="bad" name={strings.cannotOpen} state={strings.lockedOut} />;
  // Whoever requests a reset has lost these methods.
  if (reading?.resetAtMs !== undefined)
    return (
      <Item icon="clock" tone="warn" name={strings.resetRequested} state={strings.unlessFound(methods)} />
    );
  const look = isAllWell(app)
    ? ({ icon: 'shield', tone: 'good' } as const)
    : ({ icon: 'alert', tone: 'warn' } as const);
  return <Item {...look} name={strings.canOpen} state={strings.methods(methods)} />;
}

/**
 * The page for an account whose passcode the nodes cannot open now. Another recovery method can still cancel
 * a request.
 */
export function RecordLost() {
  const { alerts } = useApp().state;
  return (
    <Page title={texts.overview.recordLost} lead={texts.problems['record-lost']} icon="alert" tone="bad">
      <Alerts alerts={alerts.filter(({ kind }) => kind === 'pending-change')} />
      <Go to="restore">{texts.restore.withKey}</Go>
    </Page>
  );
}

/** The page for a browser that cannot reach the vault, and knows nothing of the account. */
export function Unavailable() {
  const { isChecked, reload } = useApp();
  return (
    <Page title={strings.title}>
      {isChecked ? <Problem /> : <Busy text={texts.loading} />}
      <Actions>
        <Button kind="primary" onClick={reload}>
          {texts.failed.again}
        </Button>
        <Go to="restore">{texts.restore.withKey}</Go>
      </Actions>
    </Page>
  );
}
