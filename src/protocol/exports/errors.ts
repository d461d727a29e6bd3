/** Errors and their codes alone, for the launcher, which is installed without packages. */
export * from '../base/errors.ts';
