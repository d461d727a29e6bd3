/** Checks a ceremony's transcript against its plan, for `holdfast verify`. */
export * from '../ceremony/transcript/verify.ts';
