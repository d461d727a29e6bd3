import { readRecoveryCode } from '#client/internal';
import { type ContactCard as Card, contactLink } from '../../device/contacts/link.ts';
import { texts } from '../texts.ts';
import { Button, CopyButton, Notice, Page } from './page.tsx';
import { QrCode } from './qr-code.tsx';

const strings = texts.contacts;

export function ContactCard({ card }: { readonly card: Card }) {
  const service = location.origin + location.pathname;
  const link = contactLink(service, card);
  return (
    <section class="card">
      <QrCode text={link} label={strings.qr} />
      <p class="contact-code">{card.code}</p>
      <p class="small">{strings.about(card.owner, service, card.date)}</p>
      <p class="printed">{strings.keepLead}</p>
      <div class="actions pair">
        <Button onClick={() => print()}>{texts.protect.code.print}</Button>
        <CopyButton text={link} label={strings.copy} />
      </div>
    </section>
  );
}

/**
 * Shows the page for a contact who opens their link. It needs no sign-in, so it checks only the code's
 * checksum.
 */
export function ForContact({ card }: { readonly card: Card }) {
  if (!isIntact(card.code))
    return <Page title={strings.damaged} lead={strings.damagedLead} icon="alert" tone="bad" />;
  return (
    <Page title={strings.keep} lead={strings.keepLead} icon="person">
      <ContactCard card={card} />
      <Notice tone="good">{strings.intact}</Notice>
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
