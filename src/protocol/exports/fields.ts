/** The binary encoding of signed statements, to define further ones. */

export {
  bytes,
  decode,
  type Field,
  flag,
  id,
  nonce,
  Reader,
  struct,
  text,
  u8,
  u16,
  u32,
  u64,
} from '../statements/field.ts';
