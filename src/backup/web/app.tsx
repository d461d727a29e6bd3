/**
 * The frame of the web client. It shows who is signed in, and the page that the address and the account's screen choose.
 * scripts/pages/vault.ts builds it.
 */
import { type JSX, render } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { openBrowserStores } from '#client/browser';
import { contactCardIn } from '../device/contacts/link.ts';
import { ForContact } from './components/contact-card.tsx';
import { AppContext, type Place } from './components/context.ts';
import { Icon } from './components/icon.tsx';
import { Alerts, hasConflicts } from './components/notices.tsx';
import { Busy, Button, Notice } from './components/page.tsx';
import { Failure, UserError } from './components/task.tsx';
import { type AccountDetails, readDetails } from './details.ts';
import { clearDownloads } from './files/downloads.ts';
import { Account } from './pages/account.tsx';
import { AskContacts } from './pages/ask-contacts.tsx';
import { BackUp } from './pages/back-up.tsx';
import { LinkedChange } from './pages/change.tsx';
import { LostDevice } from './pages/lost-device.tsx';
import { Overview, RecordLost } from './pages/overview.tsx';
import { Restore } from './pages/restore.tsx';
import { Security } from './pages/security.tsx';
import { Setup } from './pages/setup.tsx';
import { StartOver } from './pages/start-over.tsx';
import { Terminal } from './pages/terminal.tsx';
import { Welcome } from './pages/welcome.tsx';
import { renderPlainText } from './plain-text.ts';
import { isSignedOut, resume, type Session } from './session.ts';
import { loadSettings, type Settings } from './settings.ts';
import { texts } from './texts.ts';

const PAGES = {
  overview: Overview,
  anew: StartOver,
  'ask-contacts': AskContacts,
  'back-up': BackUp,
  'lost-device': LostDevice,
  restore: Restore,
  account: Account,
  change: LinkedChange,
  security: Security,
  terminal: Terminal,
} as const;

function pageAt(hash: string): keyof typeof PAGES {
  const [name = ''] = hash.slice(1).split('/');
  return Object.hasOwn(PAGES, name) ? (name as keyof typeof PAGES) : 'overview';
}

function pageFor({ screen, isRecordLost }: AccountDetails, hash: string): () => JSX.Element {
  if (pageAt(hash) === 'security') return Security;
  if (isRecordLost) return hash === '#change/object' ? LinkedChange : RecordLost;
  // A user without a key sees only the setup page.
  return screen === 'off' ? Setup : PAGES[pageAt(hash)];
}

interface Startup {
  readonly settings: Settings;
  readonly session: Session | undefined;
  readonly failed?: unknown;
}

function App() {
  const [startup, setStartup] = useState<Startup>();
  const [failed, setFailed] = useState<unknown>();
  useEffect(() => {
    start().then(setStartup, setFailed);
  }, []);
  if (failed !== undefined) return <Loading failed={failed} />;
  if (startup === undefined) return <Loading />;
  const { settings, session } = startup;
  if (session === undefined) {
    return (
      <>
        <header class="top">
          <Brand />
        </header>
        <Welcome settings={settings} failed={startup.failed} />
      </>
    );
  }
  const ended = (why: unknown) => setStartup({ settings, session: undefined, failed: why });
  return <SignedIn session={session} onEnded={ended} />;
}

async function start(): Promise<Startup> {
  await checkBrowser().catch((cause: unknown) => {
    throw new UserError(texts.failed.browser, { cause });
  });
  const settings = await loadSettings();
  // A download that another program is still reading is removed next time.
  void clearDownloads().catch(() => undefined);
  // A sign-in that failed leaves the person where they began, and says why.
  return resume(settings).then(
    (session) => ({ settings, session }),
    (error: unknown) => ({ settings, session: undefined, failed: error }),
  );
}

/** Tries what the page cannot do without, before anybody types a passcode. */
async function checkBrowser(): Promise<void> {
  for (const storage of [localStorage, sessionStorage]) storage.getItem('probe');
  ['probe'].toSorted().join().isWellFormed();
  await (await openBrowserStores('holdfast')).clientKey();
}

const Brand = () => (
  <a class="brand" href="#overview">
    <img src="icon.svg" alt="" width="28" height="28" />
    {texts.brand}
  </a>
);

interface SignedInProps {
  readonly session: Session;
  /** Called when the user must sign in again. */
  readonly onEnded: (why: unknown) => void;
}

function SignedIn({ session, onEnded }: SignedInProps) {
  const { account } = session;
  const [state, setState] = useState(account.state);
  const [details, setDetails] = useState<AccountDetails>();
  const [news, announce] = useState<string>();
  const [failed, setFailed] = useState<unknown>();
  const [hash, setHash] = useState(location.hash);
  const [isPartial, setPartial] = useState(false);
  const reload = async () => {
    setFailed(undefined);
    setPartial(false);
    await readDetails(session).then(setDetails, (error: unknown) =>
      isSignedOut(error) ? onEnded(error) : setFailed(error),
    );
  };
  useEffect(() => {
    const turned = () => {
      const to = pageAt(location.hash);
      setHash(location.hash);
      announce(undefined);
      session.forgetKeys();
      // Reload for these pages: they show the account's status, which guesses on other pages change.
      if (to === 'overview' || to === 'account') void reload();
    };
    session.onUnreached = () => setPartial(true);
    window.addEventListener('hashchange', turned);
    // The address may have changed since the first render, when nothing listened.
    setHash(location.hash);
    void reload();
    return () => window.removeEventListener('hashchange', turned);
  }, []);
  // Subscribe only after the first load, which finishes what a closed tab began.
  useEffect(() => details && account.subscribe(setState), [details !== undefined]);
  if (details === undefined || state.checkedAtMs === undefined)
    return <Loading failed={failed} again={reload} />;
  const go = (to: Place) => {
    // Here too, because the page may have this address already.
    session.forgetKeys();
    location.hash = to;
  };
  const Shown = pageFor(details, hash);
  const conflicts = state.alerts.filter(hasConflicts);
  return (
    <AppContext.Provider value={{ session, account, state, details, reload, go, announce }}>
      <div>
        <header class="top">
          {Shown === Setup || Shown === Overview ? (
            <Brand />
          ) : (
            <a class="brand" href="#overview">
              <Icon name="back" />
              {texts.home}
            </a>
          )}
          <span class="muted small">{session.name}</span>
          <Button kind="quiet" onClick={() => session.signOut()}>
            {texts.signOut}
          </Button>
        </header>
        {/* Here, because after a restore the account may look empty. */}
        {conflicts.length > 0 && (
          <div class="page" role="alert">
            <Alerts alerts={conflicts} />
          </div>
        )}
        {news && (
          <div class="page unprinted" role="alert">
            <Notice tone="warn">{news}</Notice>
          </div>
        )}
        {isPartial && (
          <div class="page" role="alert">
            <Notice tone="warn">{texts.overview.unreached}</Notice>
          </div>
        )}
      </div>
      <Shown key={Shown === Setup ? '' : hash} />
      <footer class="bottom">
        {session.settings.allowSimulated && (
          <p class="small muted">{session.settings.relay ? texts.development : texts.softwareTokens}</p>
        )}
        {(Shown === Overview || Shown === Account) && (
          <p class="small">
            <a href="#security">{texts.keys.title}</a>
          </p>
        )}
      </footer>
    </AppContext.Provider>
  );
}

function Loading({ failed, again }: { readonly failed?: unknown; readonly again?: () => Promise<void> }) {
  return (
    <main class="page">
      <h1 class="unseen">{texts.brand}</h1>
      {failed === undefined ? <Busy text={texts.loading} /> : <Failure error={failed} />}
      {failed !== undefined && again && <Button onClick={again}>{texts.failed.again}</Button>}
    </main>
  );
}

renderPlainText();
const root = document.getElementById('app');
// A policy in the page cannot forbid frames, and not every web server sends one. (Attack: another site shows
// this page below its own.)
const framed = window.top !== window ? new UserError(texts.failed.framed) : undefined;
const card = contactCardIn(location.hash);
const app = card === undefined ? <App /> : <ForContact card={card} />;
if (root !== null) render(framed ? <Loading failed={framed} /> : app, root);
