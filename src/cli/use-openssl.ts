/**
 * Switches Ed25519 verification to OpenSSL. Imported on demand, so that end users' commands load no curve at
 * startup.
 */
import { verifyEd25519WithOpenSsl } from '#platform/openssl';

verifyEd25519WithOpenSsl();
