/** Finds one token of a module: by its label, its serial number or its slot. */
import { fail, type Secret } from '#protocol/base';
import { requireTokenFiles } from '../softhsm/softhsm-access.ts';
import { answerOf } from './failure.ts';
import { type FoundToken, type Module, unpadded } from './pkcs11.ts';

/** Names a token. All given fields must match. */
export interface TokenName {
  readonly label?: string | undefined;
  /** From CK_TOKEN_INFO. Tells tokens with the same label apart. */
  readonly serial?: string | undefined;
  /** CK_SLOT_ID. Many modules renumber their slots at each start. */
  readonly slot?: number | undefined;
}

/** The settings for opening a token, by label, serial number or slot. */
export interface OpenConfig extends TokenName {
  readonly module: string;
  readonly pin: Secret<string>;
  readonly profile?: string | undefined;
  readonly initString?: string | undefined;
}

/** @throws `token-unavailable` if no token matches; `configuration` if several do */
export function findToken(module: Module, name: TokenName): FoundToken {
  const {
    tokens,
    unreadable: [unreadable],
  } = module.readSlots();
  if (tokens.some((token) => hasName(token, name))) return selectToken(tokens, name);
  if (module.isSoftHsm) requireTokenFiles(process.env);
  if (unreadable !== undefined)
    fail(
      'token-unavailable',
      `no readable token has this name, and ${unreadable.message}`,
      { tokens: listed(tokens), ...answerOf(unreadable) },
      unreadable,
    );
  return selectToken(tokens, name);
}

function selectToken(tokens: readonly FoundToken[], { label, serial, slot }: TokenName): FoundToken {
  const fitting = tokens.filter((token) => hasName(token, { label, serial, slot }));
  const [found, second] = fitting;
  // Copy only the naming fields. Callers pass whole configurations, and the PIN in them must not end up in an
  // error's evidence.
  const wanted = {
    ...(label !== undefined && { label }),
    ...(serial !== undefined && { serial }),
    ...(slot !== undefined && { slot }),
  };
  if (second !== undefined)
    return fail('configuration', 'several tokens match: name one by its serial number, or else its slot', {
      ...wanted,
      tokens: listed(fitting),
    });
  if (tokens.length === 0)
    return fail(
      'token-unavailable',
      'the module shows no token: is its HSM connected, and its service running?',
      wanted,
    );
  return found ?? fail('token-unavailable', 'no token has this name', { ...wanted, tokens: listed(tokens) });
}

function listed(tokens: readonly FoundToken[]): string {
  const named = tokens.map(
    ({ slot, info }) =>
      `"${unpadded(info.label)}" (serial ${unpadded(info.serialNumber)}, slot ${slot.readUInt32LE(0)})`,
  );
  return named.join(', ');
}

export function hasName({ slot, info }: FoundToken, { label, serial, slot: number }: TokenName): boolean {
  return (
    (label === undefined || unpadded(info.label) === unpadded(label)) &&
    (serial === undefined || unpadded(info.serialNumber) === unpadded(serial)) &&
    (number === undefined || slot.readUInt32LE(0) === number)
  );
}
