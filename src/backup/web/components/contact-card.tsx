/** What a recovery contact keeps, on the screen and on paper. */
import { useState } from 'preact/hooks';
import { readRecoveryCode } from '#client';
import { type ContactCard as Card, contactLink } from '../../device/contacts/link.ts';
import { texts } from '../texts.ts';
import { Button, Notice, Page } from './page.tsx';
import { QrCode } from './qr-code.tsx';

const words = texts.contacts;

export function ContactCard({ card }: { readonly card: Card }) {
  const [copied, setCopied] = useState(false);
  const service = location.origin + location.pathname;
  const link = contactLink(service, card);
  const { code: buttons } = texts.protect;
  return (
    <section class="card">
      <QrCode text={link} label={words.qr} />
      <p class="contact-code">{card.code}</p>
      <p class="small">{words.about(card.owner, service, card.date)}</p>
      <p class="printed">{words.keepLead}</p>
      <div class="actions pair">
        <Button onClick={() => print()}>{buttons.print}</Button>
        <Button onClick={() => navigator.clipboard.writeText(link).then(() => setCopied(true))}>
          {copied ? buttons.copied : words.copy}
        </Button>
      </div>
    </section>
  );
}

/** What a contact sees who opens their link. It needs no sign-in, so it checks only the code's checksum. */
export function ForContact({ card }: { readonly card: Card }) {
  if (!isIntact(card.code))
    return <Page title={words.damaged} lead={words.damagedLead} icon="alert" tone="bad" />;
  return (
    <Page title={words.keep} lead={words.keepLead} icon="person">
      <ContactCard card={card} />
      <Notice tone="good">{words.intact}</Notice>
    </Page>
  );
}

function isIntact(code: string): boolean {
  try {
    readRecoveryCode(code);
    return true;
  } catch {
    return false;
  }
}
