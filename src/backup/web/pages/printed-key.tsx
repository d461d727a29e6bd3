/** The sheet to print: the backup key, the keys that rotations have replaced, and the date. */
import type { BackupAccount } from '#client';
import { recipientOf } from '../../format/key.ts';
import { now } from '../clock.ts';
import { useApp } from '../components/context.ts';
import { Actions, Button, Notice, Page } from '../components/page.tsx';
import { QrCode } from '../components/qr-code.tsx';
import { secretOf } from '../files/keys.ts';
import { texts } from '../texts.ts';

const strings = texts.printedKey;

interface NamedKey {
  readonly digits: string;
  /** The key's recipient, whose start is its name. A backup's header has it too, so a restore can name its key. */
  readonly recipient: string;
}

export interface Sheet {
  readonly current: NamedKey;
  readonly earlier: readonly NamedKey[];
  readonly atMs: number;
}

/** @throws if the vault does not give the earlier keys: a sheet without them would not open the earlier backups */
export async function sheetFor(account: BackupAccount, key: string): Promise<Sheet> {
  const isRotated = (await account.lastReading())?.rotation !== 'none';
  const earlier = isRotated ? await (await account.vault()).earlierKeys(key) : [];
  return { current: await named(key), earlier: await Promise.all(earlier.map(named)), atMs: now() };
}

async function named(digits: string): Promise<NamedKey> {
  return { digits, recipient: await recipientOf(secretOf(digits)) };
}

function Digits({ digits }: Pick<NamedKey, 'digits'>) {
  return (
    <p class="safety-number key-digits">
      {digits.match(/.{4}/g)?.map((group, i) => (
        <span key={`${i} ${group}`}>{group} </span>
      ))}
    </p>
  );
}

interface PrintedKeyProps {
  readonly sheet: Sheet;
  readonly onDone: () => void;
}

export function PrintedKey({ sheet: { current, earlier, atMs }, onDone }: PrintedKeyProps) {
  const { name } = useApp().session;
  return (
    <Page title={strings.title} lead={strings.lead}>
      <section class="card">
        <Digits digits={current.digits} />
        <QrCode text={current.digits} label={strings.qr} />
        <p class="small">{strings.named(current.recipient)}</p>
        <p>{strings.date(atMs)}</p>
        <p class="printed">{texts.protect.code.paper(name, location.origin + location.pathname)}</p>
      </section>
      {earlier.map((key) => (
        <section class="card" key={key.recipient}>
          <h2>{strings.earlier}</h2>
          <Digits digits={key.digits} />
          <p class="small">{strings.named(key.recipient)}</p>
        </section>
      ))}
      <Notice tone="warn">
        {strings.warnings.map((warning) => (
          <p key={warning}>{warning}</p>
        ))}
      </Notice>
      <Actions>
        <Button kind="primary" onClick={() => print()}>
          {texts.protect.code.print}
        </Button>
        <Button onClick={onDone}>{texts.done}</Button>
      </Actions>
    </Page>
  );
}
