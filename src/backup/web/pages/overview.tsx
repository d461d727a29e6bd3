/** Home: the last backup, whether the person can get back in, and what they came for. */
import { useEffect, useState } from 'preact/hooks';
import { now } from '../clock.ts';
import { useApp } from '../components/context.ts';
import { Icon } from '../components/icon.tsx';
import { Alerts, Notices } from '../components/notices.tsx';
import { Button, Item, Page } from '../components/page.tsx';
import { isUsedUp } from '../details.ts';
import { lastBackup, rememberedBackup } from '../remembered.ts';
import { texts } from '../texts.ts';

/** Between two looks at an account whose last guess the nodes still settle. */
const SETTLING_MS = 5000;

export function Overview() {
  const { state, details, go, reload } = useApp();
  const locked = isUsedUp(details) && details.status.locked;
  const strings = texts.overview;
  const isUnsettled = isUsedUp(details) && !locked;
  useRepeatedly(reload, isUnsettled);
  const methods = [...new Set(state.methods.map(({ kind }) => kind))]
    .filter((kind) => kind !== 'passkey' || details.relyingParty !== undefined)
    .map((kind) => texts.method({ kind }));
  const last = lastBackup(details);
  // The key was stored elsewhere, so the person has most likely come for their files.
  const isNewDevice = rememberedBackup(details) === undefined;
  const backUp = (
    <Button key="back-up" kind={isNewDevice ? undefined : 'primary'} onClick={() => go('back-up')}>
      <Icon name="up" />
      {strings.backUp}
    </Button>
  );
  const restore = (
    <Button key="restore" kind={isNewDevice ? 'primary' : undefined} onClick={() => go('restore')}>
      <Icon name="down" />
      {strings.restore}
    </Button>
  );
  return (
    <Page title={locked ? strings.locked : isUnsettled ? strings.usedUp : strings.title}>
      <Notices />
      <section class="card list">
        <Item
          icon={last ? 'check' : 'clock'}
          tone={last && 'good'}
          name={strings.last}
          state={last ? strings.lastWas(last.atMs, now(), last.files, last.bytes) : strings.never}
        />
        {methods.length > 0 ? (
          <Item icon="shield" tone="good" name={strings.canOpen} state={strings.methods(methods)} />
        ) : (
          <Item icon="alert" tone="bad" name={strings.cannotOpen} state={strings.lockedOut} />
        )}
      </section>
      <div class="actions pair">{isNewDevice ? [restore, backUp] : [backUp, restore]}</div>
      <a class="card list" href="#account">
        <Item icon="key" name={texts.account.title} state={strings.settings}>
          <Icon name="more" />
        </Item>
      </a>
      <Button onClick={() => go('lost-device')}>{texts.lost.title}</Button>
    </Page>
  );
}

/**
 * The page for an account whose passcode the nodes cannot open now. Another recovery method can still cancel
 * a request.
 */
export function RecordLost() {
  const { alerts } = useApp().state;
  return (
    <Page title={texts.overview.recordLost} lead={texts.failed.recordLost} icon="alert" tone="bad">
      <Alerts alerts={alerts.filter(({ kind }) => kind === 'pending-change')} />
    </Page>
  );
}

/** Looks again and again while the person waits, one look at a time. */
function useRepeatedly(poll: () => Promise<void>, waits: boolean): void {
  const [polls, setPolls] = useState(0);
  useEffect(() => {
    if (!waits) return undefined;
    const timer = setTimeout(() => void poll().then(() => setPolls(polls + 1)), SETTLING_MS);
    return () => clearTimeout(timer);
  }, [waits, polls]);
}
