/** Imported on demand, because a person's commands start without loading any curve. */
import { verifyEd25519WithOpenSsl } from '#platform/openssl';

verifyEd25519WithOpenSsl();
