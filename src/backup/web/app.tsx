/**
 * The frame of the web client. It shows who is signed in, and the page that the address and the account's screen choose.
 * scripts/pages/vault.ts builds it.
 */
import { type ComponentChildren, type JSX, render } from 'preact';
import { useEffect, useRef, useState } from 'preact/hooks';
import { openBrowserStores } from '#client/internal/browser';
import { contactCardIn } from '../device/contacts/link.ts';
import { ForContact } from './components/contact-card.tsx';
import { AppContext, type Place } from './components/context.ts';
import { Icon } from './components/icon.tsx';
import { Alerts, hasConflicts } from './components/notices.tsx';
import { Busy, Button, Notice } from './components/page.tsx';
import { Failure, UserError } from './components/task.tsx';
import { VerifyPerson } from './components/unlock.tsx';
import { clearDownloads } from './files/downloads.ts';
import { keepFocus } from './focus.ts';
import { Account } from './pages/account.tsx';
import { AskContacts } from './pages/ask-contacts.tsx';
import { BackUp } from './pages/back-up.tsx';
import { LinkedChange } from './pages/change.tsx';
import { LostDevice } from './pages/lost-device.tsx';
import { Overview, RecordLost, Unavailable } from './pages/overview.tsx';
import { Reminder } from './pages/reminder.tsx';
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
import { type AccountView, useAccount, useRefreshing } from './use-account.ts';

const PAGES = {
  overview: Overview,
  anew: StartOver,
  'ask-contacts': AskContacts,
  'back-up': BackUp,
  'lost-device': LostDevice,
  reminder: Reminder,
  restore: Restore,
  account: Account,
  change: LinkedChange,
  security: Security,
  terminal: Terminal,
} as const;

type Shown = () => JSX.Element;

/** These pages run no task, so they are replaced as soon as the account's state needs another page. */
const STATUS_PAGES: readonly Shown[] = [Overview, Account, RecordLost, Unavailable];

/** These pages wait for the person or for time to pass, so they follow what other devices do meanwhile. */
const REFRESHED_PAGES: readonly Shown[] = [...STATUS_PAGES, Security, Setup, StartOver];

function pageFor({ state: { screen }, reading }: AccountView, hash: string): Shown {
  const [name = ''] = hash.slice(1).split('/');
  const page = Object.hasOwn(PAGES, name) ? PAGES[name as keyof typeof PAGES] : Overview;
  // A printed key restores whatever has become of the account.
  if (page === Security || page === Restore) return page;
  if (screen === 'unavailable' || screen === 'loading') return Unavailable;
  if (reading?.passcode?.isRecordLost) return hash === '#change/object' ? page : RecordLost;
  return screen === 'off' ? Setup : page;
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
  if (failed !== undefined) {
    return (
      <Loading failed={failed}>
        <Button onClick={() => location.reload()}>{texts.failed.again}</Button>
      </Loading>
    );
  }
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
  const settings = await loadSettings().catch((cause: unknown) => {
    throw new UserError(texts.failed.settings, { cause });
  });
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
  const isRecent = 'toSorted' in Array.prototype && 'isWellFormed' in String.prototype;
  if (!isRecent) throw new TypeError(texts.failed.browser);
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
  const [visit, setVisit] = useState({ hash: location.hash, count: 0 });
  const { view, reload, error } = useAccount(session, visit);
  const [news, announce] = useState<string>();
  const [question, setQuestion] = useState<{ readonly answer: (isOwner: boolean) => void }>();
  const chosen = useRef<{ readonly visit: typeof visit; readonly page: Shown; readonly stays: boolean }>(
    undefined,
  );
  const turn = () => {
    announce(undefined);
    setVisit(({ count }) => ({ hash: location.hash, count: count + 1 }));
  };
  const go = (to: Place) => {
    // The browser sends no event for a link to the address that the page already has.
    if (location.hash === `#${to}`) turn();
    else location.hash = to;
  };
  useEffect(() => {
    session.askToUnlock = () =>
      new Promise<boolean>((answer) => setQuestion({ answer })).finally(() => setQuestion(undefined));
    window.addEventListener('hashchange', turn);
    // The address may have changed since the first render, when nothing listened.
    if (location.hash !== visit.hash) turn();
    return () => window.removeEventListener('hashchange', turn);
  }, []);
  useEffect(() => question?.answer(false), [visit]);
  useEffect(() => void (isSignedOut(error) && onEnded(error)), [error]);
  // A page with a task stays once the refresh has confirmed it, because its task changes the state.
  if (view && (chosen.current?.visit !== visit || !chosen.current.stays)) {
    const page = pageFor(view, visit.hash);
    chosen.current = { visit, page, stays: view.isChecked && !STATUS_PAGES.includes(page) };
  }
  const Shown = chosen.current?.page;
  useRefreshing(reload, Shown !== undefined && REFRESHED_PAGES.includes(Shown));
  if (view === undefined || Shown === undefined) return <Loading />;
  const { state, reading } = view;
  // These alerts stand above the page, because the account looks empty after a deletion or a fleet's restore.
  const above = Shown === Setup && state.screen === 'off' ? state.alerts : state.alerts.filter(hasConflicts);
  const warnings = [news, reading?.isComplete === false && texts.overview.unreached].filter(Boolean);
  return (
    <AppContext.Provider value={{ ...view, session, account, reload, go, announce }}>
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
        {(above.length > 0 || warnings.length > 0 || error !== undefined) && (
          <div class="page unprinted" role="alert">
            <Alerts alerts={above} />
            <Failure error={error} />
            {warnings.map((warning) => (
              <Notice key={warning} tone="warn">
                {warning}
              </Notice>
            ))}
          </div>
        )}
      </div>
      {question && <VerifyPerson onAnswer={question.answer} />}
      <div class="contents" hidden={question !== undefined}>
        <Shown key={visit.count} />
      </div>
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

function Loading({ failed, children }: { readonly failed?: unknown; readonly children?: ComponentChildren }) {
  return (
    <main class="page">
      <h1 class="unseen">{texts.brand}</h1>
      {failed === undefined ? <Busy text={texts.loading} /> : <Failure error={failed} />}
      {children}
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
if (root !== null) {
  keepFocus(root);
  render(framed ? <Loading failed={framed} /> : app, root);
}
