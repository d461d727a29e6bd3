/** The formats of release 0.1, as far as a client needs them to leave a fleet that still runs it. */

export { isVersion1 } from '../v1/format.ts';
export { openAnswers } from '../v1/open-secret.ts';
export { parseRegistration } from '../v1/registration.ts';
export { remove } from '../v1/remove.ts';
