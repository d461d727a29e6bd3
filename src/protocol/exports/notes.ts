/** Signed notes and their Ed25519 keys (c2sp.org/signed-note), in which logs, entries and releases are signed. */

export { setEd25519Equation, type VerifyBytes, verifyEd25519 } from '../tlog/ed25519.ts';
export { isWellFormed } from '../tlog/ed25519-points.ts';
export {
  formatNote,
  formatSignatureLine,
  isSignedBy,
  NOTE_BYTES_MAX,
  type Note,
  type NoteSignature,
  parseNote,
  parseSignatureLine,
  signaturesOf,
  signNote,
} from '../tlog/note.ts';
export {
  COSIGNATURE_KEY,
  ML_DSA_COSIGNATURE_KEY,
  makeVkey,
  NOTE_KEY,
  parseVkey,
  type SignBytes,
  VKEY_LENGTH_MAX,
  type Vkey,
  type VkeyType,
} from '../tlog/vkey.ts';
