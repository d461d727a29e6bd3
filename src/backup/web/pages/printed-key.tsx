/** The sheet to print: the backup key, the keys that rotations have replaced, and the date. */
import { useApp } from '../components/context.ts';
import { Actions, Button, Notice, Page } from '../components/page.tsx';
import { QrCode } from '../components/qr-code.tsx';
import type { NamedKey, Sheet } from '../sheet.ts';
import { texts } from '../texts.ts';

const strings = texts.printedKey;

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

export function PrintedKey({ sheet: { current, earlier, isComplete, atMs }, onDone }: PrintedKeyProps) {
  const { name } = useApp().session;
  return (
    <Page title={strings.title} lead={strings.lead}>
      <section class="card">
        <Digits digits={current.digits} />
        <QrCode text={current.digits} label={strings.qr} />
        <p class="small">{strings.named(current.recipient)}</p>
        <p>{isComplete ? strings.date(atMs) : strings.incomplete(atMs)}</p>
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
