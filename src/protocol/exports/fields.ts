/** The binary encoding of signed statements, to define further ones. */
export {
  bytes,
  choice,
  decode,
  type Field,
  flag,
  id,
  list,
  nonce,
  point,
  Reader,
  struct,
  text,
  u8,
  u16,
  u32,
  u64,
} from '../statements/field.ts';
